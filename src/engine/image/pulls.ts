import { AppError, isAppError } from '../../base/app-error.ts';
import { referenceText } from '../../base/image-reference.ts';
import type { ImageInfo, PullProgress } from '../../model/container.ts';
import { firstOf } from '../../os/registry-credentials.ts';
import type { CredentialSource } from '../../os/registry-credentials.ts';
import type { ImageStore, PullRequest } from '../engine.ts';
import type { ImageCleanup } from './image-cleanup.ts';
import type { ImageIndex } from './image-index.ts';
import { imageMissing, infoOf, withImage } from './image-records.ts';
import { hostPlatform, parsePlatform } from './platform.ts';
import { pullImage, pullKey, readPullReference } from './pull.ts';
import type { PullContext, PulledImage } from './pull.ts';
import { openRegistryClient } from './registry-client.ts';
import type { RegistryOptions } from './registry-client.ts';
import { pinReference, resolveImage } from './resolve-image.ts';
import { SharedWork } from '../../base/shared-work.ts';

type PullsOptions = {
  readonly context: Omit<PullContext, 'client'>;
  readonly registry: RegistryOptions;
  readonly index: ImageIndex;
  readonly cleanup: ImageCleanup;
};

/** Pulls images into the index. Callers that want the same image share one pull. */
export class Pulls {
  readonly #parts: PullsOptions;
  readonly #running = new SharedWork<PulledImage, PullProgress>();

  constructor(parts: PullsOptions) {
    this.#parts = parts;
  }

  async pull(request: PullRequest): Promise<ImageInfo> {
    const { index } = this.#parts;
    const { reference: text, signal } = request;
    try {
      const pulled = await this.#pullShared(request);
      const record = index.state().images.get(pulled.record.id);
      if (record === undefined) throw imageMissing(text);
      return infoOf(index.state(), record);
    } catch (error) {
      // NOTE: what has been downloaded would keep the disk full, and nobody knows that it is there.
      if (isAppError(error, 'ENGINE_DISK_FULL')) await this.#parts.cleanup.sweep({ partials: true });
      if (signal?.aborted === true || (error instanceof Error && error.name === 'AbortError'))
        throw new AppError({
          code: 'ENGINE_PULL_CANCELLED',
          message: `the pull of ${text} was cancelled`,
          hint: 'pull again to resume',
          cause: error,
        });
      throw error;
    }
  }

  /** Resolves a name to its current digest. */
  async pin({
    reference,
    credentials,
    signal,
    withoutNodeLogins,
  }: Parameters<ImageStore['pin']>[0]): Promise<string> {
    return await this.#withCredentials(
      credentials,
      ({ client }) => pinReference(client, readPullReference(reference), signal),
      withoutNodeLogins,
    );
  }

  async probe({
    reference,
    platform,
    credentials,
    signal,
  }: Parameters<ImageStore['probe']>[0]): ReturnType<ImageStore['probe']> {
    const wanted = platform === undefined ? hostPlatform() : parsePlatform(platform);
    const { documents, manifest } = await this.#parts.cleanup.holdDuring(() =>
      this.#withCredentials(credentials, (context) =>
        resolveImage(
          context,
          readPullReference(reference),
          { wanted, isExplicit: platform !== undefined },
          signal,
        ),
      ),
    );
    return { id: manifest.config.digest, digest: documents[0]?.digest ?? '' };
  }

  async close(): Promise<void> {
    await this.#running.close();
  }

  async #pullShared({
    reference: text,
    platform,
    onProgress,
    credentials,
    signal,
    isUntagged = false,
  }: PullRequest): Promise<PulledImage> {
    const { cleanup, index } = this.#parts;
    const reference = readPullReference(text);
    const wanted = platform === undefined ? hostPlatform() : parsePlatform(platform);
    const isExplicit = platform !== undefined;
    return await this.#running.run(`${pullKey(reference, wanted)} ${isUntagged}`, {
      signal,
      onProgress: onProgress ?? ((): void => undefined),
      work: (shared, report) =>
        cleanup.holdDuring(async () => {
          const image = await this.#withCredentials(credentials, (context) =>
            pullImage(context, reference, { wanted, isExplicit }, shared, report),
          );
          shared.throwIfAborted();
          await index.change((state) => withImage(state, image, isUntagged), {
            references: isUntagged ? [] : [referenceText(reference)],
          });
          return image;
        }),
    });
  }

  /** Each request has its own client: it uses the current login, and nobody else gets its tokens. */
  async #withCredentials<T>(
    credentials: CredentialSource | undefined,
    work: (context: PullContext) => Promise<T>,
    withoutNodeLogins: boolean = false,
  ): Promise<T> {
    const { context, registry } = this.#parts;
    const own: CredentialSource = withoutNodeLogins ? async () => null : registry.credentials;
    const client = openRegistryClient({
      ...registry,
      credentials: credentials === undefined ? own : firstOf(credentials, own),
    });
    try {
      return await work({ ...context, client });
    } finally {
      client.close();
    }
  }
}
