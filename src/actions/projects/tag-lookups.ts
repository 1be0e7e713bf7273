import type { RegistryLogin } from '../../api/image-transfers.ts';
import { findTagOnNode, renewTagOnNode, resolveTagOnNode } from '../../api/needs.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { parseImageName } from '../../base/image-reference.ts';
import { repositoryOf } from '../../model/confine/names.ts';
import type { PinnedImage } from '../../model/objects.ts';
import type { Context } from '../context.ts';
import { findTag, type ImageName, type NamedImage } from '../images/node-tags.ts';

export type LookupParts = Pick<Context, 'engine' | 'queries' | 'node' | 'nodeId' | 'clock'>;

type Options = { readonly logins: readonly RegistryLogin[]; readonly signal: AbortSignal };

/** A node or registry that takes longer counts as unreachable. */
const answerMsMax = 10_000;
/** After this time, other nodes ask, too: a firewall may drop this node's requests to the registry. */
const aloneMsMax = 2_000;
const renewalMsMax = 600_000;

/** Asks nodes and registries what the names of images refer to. */
export class TagLookups {
  readonly #parts: LookupParts;
  readonly #options: Options;

  constructor(parts: LookupParts, options: Options) {
    this.#parts = parts;
    this.#options = options;
  }

  /** The managers that can be asked, this one first. */
  managers(): string[] {
    const { queries, nodeId } = this.#parts;
    const others = queries.all('node').filter((one) => one.role === 'manager' && one.status === 'ready');
    return [...new Set([nodeId, ...others.map((one) => one.id)])];
  }

  /** null also if the node doesn't answer, or is too old for the question. */
  async onNode(nodeId: string, name: ImageName): Promise<NamedImage | null> {
    if (nodeId === this.#parts.nodeId) return findTag(this.#parts, name);
    return this.#within(answerMsMax, (signal) =>
      this.#parts.node(nodeId).call(findTagOnNode, { body: name }, signal),
    ).catch((error: unknown) => {
      this.#options.signal.throwIfAborted();
      if (!isAppError(error)) throw error;
      return null;
    });
  }

  /**
   * Asks the registry from this node, and from `others` if that fails or takes long. Returns `deployed` itself if the
   * tag has not moved. Errors: those of a pull; a node that has reached the registry knows best.
   */
  async inRegistry(
    name: ImageName,
    { deployed, others }: { readonly deployed: PinnedImage | null; readonly others: readonly string[] },
  ): Promise<PinnedImage> {
    const { clock, nodeId } = this.#parts;
    const errors: unknown[] = [];
    try {
      return await this.#within(answerMsMax, (signal) => {
        const ask = (id: string): Promise<PinnedImage> =>
          this.#resolveOn(id, name, { deployed, signal }).catch((error: unknown) => {
            if (!signal.aborted) errors.push(error);
            throw error;
          });
        const own = ask(nodeId);
        const later = new Promise<void>((resolve) => {
          signal.addEventListener('abort', clock.after(aloneMsMax, resolve));
          own.catch(() => resolve());
        });
        const rest = others.filter((id) => id !== nodeId).map((id) => later.then(() => ask(id)));
        return Promise.any([own, ...rest]);
      });
    } catch (error) {
      this.#options.signal.throwIfAborted();
      const known = errors.filter((one) => isAppError(one) && one.code.startsWith('ENGINE_'));
      throw known.find((one) => !isAppError(one, 'ENGINE_REGISTRY_DOWN')) ?? errors[0] ?? error;
    }
  }

  /**
   * Moves the tag to this digest on each of these nodes that has the tag, because a later `up` on such a node takes the
   * tagged image. A node that fails keeps its image.
   */
  async renew(
    nodeIds: readonly string[],
    name: ImageName,
    { digest, chosenMs }: { readonly digest: string; readonly chosenMs: number },
  ): Promise<void> {
    const { node, clock } = this.#parts;
    const body = { ...name, digest, ageMs: clock.nowMs() - chosenMs, logins: this.#loginsFor(name) };
    using late = timeout(clock, renewalMsMax);
    await Promise.allSettled(
      [...new Set(nodeIds)].map((id) => node(id).call(renewTagOnNode, { body }, late)),
    );
  }

  async #resolveOn(
    nodeId: string,
    name: ImageName,
    { deployed, signal }: { readonly deployed: PinnedImage | null; readonly signal: AbortSignal },
  ): Promise<PinnedImage> {
    const known = deployed?.digest?.split('@')[1];
    const body = { ...name, ...(known === undefined ? {} : { known }), logins: this.#loginsFor(name) };
    const found = await this.#parts.node(nodeId).call(resolveTagOnNode, { body }, signal);
    if (deployed !== null && found.digest === known) return deployed;
    if (!/^sha\d+:[0-9a-f]{64,128}$/.test(found.digest))
      throw new AppError({
        code: 'ENGINE_IMAGE_INVALID',
        message: `${name.reference} has no valid digest`,
      });
    // NOTE: nodes run any image that has this ID, wherever it came from, so a worker must not choose it.
    const id = this.managers().includes(nodeId) ? found.id : null;
    return {
      id: id ?? `manifest:${found.digest}`,
      digest: `${repositoryOf(name.reference)}@${found.digest}`,
    };
  }

  #loginsFor({ reference }: ImageName): readonly RegistryLogin[] {
    const name = parseImageName(reference);
    return this.#options.logins.filter((one) => name.ok && one.registry === name.value.domain);
  }

  /** Errors: those of `work`; ENGINE_REGISTRY_DOWN if it takes longer. */
  async #within<T>(msMax: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const end = new AbortController();
    const late = Promise.withResolvers<never>();
    const message = `no answer in ${msMax / 1000} s`;
    const cancel = this.#parts.clock.after(msMax, () =>
      late.reject(new AppError({ code: 'ENGINE_REGISTRY_DOWN', message })),
    );
    try {
      return await Promise.race([
        work(AbortSignal.any([this.#options.signal, end.signal])),
        late.promise,
      ]);
    } finally {
      cancel();
      end.abort();
    }
  }
}
