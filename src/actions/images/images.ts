import {
  inspectImage,
  listImages,
  pinServiceImages,
  pullImages,
  removeImage,
  type WantedImage,
} from '../../api/images.ts';
import { type InspectedImage, inspectedImageConfig } from '../../api/image-transfers.ts';
import { parseTolerant, type Shape } from '../../base/shape.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { familiarName, parseImageName } from '../../base/image-reference.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { problemAt, refusalOf } from '../../base/refusal.ts';
import { platformMatches, parsePlatform } from '../../engine/image/platform.ts';
import type { Engine } from '../../engine/engine.ts';
import type { CredentialSource } from '../../os/registry-credentials.ts';
import type { ImageInfo, PullProgress } from '../../model/container.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { type Action, action } from '../action.ts';
import { EventQueue } from '../event-queue.ts';
import { notFound } from '../not-found.ts';
import { credentialsOf } from './image-transfers.ts';
import { imageEvent, layerEvent } from '../../model/image-events.ts';

export const imageActions: readonly Action[] = [
  action(listImages, ({ engine }) => engine.images.list()),
  action(inspectImage, async ({ engine }, { name }) => {
    const image = await engine.images.get(name);
    if (image !== null) return await inspected(engine, image);
    throw notFound('image', name);
  }),
  action(removeImage, ({ engine }, { name, force }) =>
    engine.images.remove(name, { force: force === true }),
  ),
  action(pullImages, ({ engine }, { body }, { signal }) =>
    pullOrFail(engine, body.images, {
      ignoreFailures: body.ignoreFailures === true,
      credentials: credentialsOf(body.logins ?? []),
      signal,
    }),
  ),
  action(pinServiceImages, ({ engine }, { body }, { signal }) => pinAll(engine, body.images, signal)),
];

async function inspected(engine: Engine, image: ImageInfo): Promise<InspectedImage> {
  const { comment, author, parent, created, variant, config, diffIds } = await engine.images.inspect(
    image.id,
  );
  return {
    Id: image.id,
    RepoTags: image.tags,
    RepoDigests: image.repoDigests,
    ...(parent === '' ? {} : { Parent: parent }),
    Comment: comment,
    Created: created,
    Author: author,
    Config: inspectedConfig(config),
    Architecture: image.architecture,
    ...(variant === '' ? {} : { Variant: variant }),
    Os: image.os,
    Size: image.sizeBytes,
    RootFS: { Type: 'layers', Layers: diffIds },
  };
}

/** As in Docker: without fields that Docker doesn't know, and with a single word as a list. */
function inspectedConfig(given: Readonly<Record<string, unknown>>): InspectedImage['Config'] {
  const fields = Object.entries<Shape<unknown>>(inspectedImageConfig).flatMap(([name, shape]) => {
    const value = given[name] ?? null;
    const found = [value, [value]].find((one) => parseTolerant(shape, one, name).kind === 'parsed');
    return value === null || found === undefined ? [] : [[name, found] as const];
  });
  // NOTE: each value has the shape of its field.
  return Object.fromEntries(fields) as InspectedImage['Config'];
}

/**
 * Maps each service to its image with the registry's current digest. Errors: those of `refusalOf`, with
 * the path of each service.
 */
async function pinAll(
  engine: Engine,
  images: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<Readonly<Record<string, string>>> {
  const requested = new Map(
    [...new Set(Object.values(images))].map((reference) => [
      reference,
      engine.images.pin({ reference, signal }),
    ]),
  );
  await Promise.allSettled(requested.values());
  const problems: Diagnostic[] = [];
  const pinned: Record<string, string> = Object.create(null);
  for (const [service, reference] of Object.entries(images)) {
    try {
      pinned[service] = (await requested.get(reference)) ?? reference;
    } catch (error) {
      problems.push(problemAt(`services.${service}.image`, error));
    }
  }
  if (problems.length > 0) throw refusalOf(problems);
  return pinned;
}

/** Reports all failures, then throws the first one. */
export async function* pullOrFail(
  engine: Engine,
  images: readonly WantedImage[],
  options: {
    readonly ignoreFailures: boolean;
    readonly credentials: CredentialSource | undefined;
    readonly signal: AbortSignal;
  },
): AsyncGenerator<ChangeEvent, void, undefined> {
  const failures: unknown[] = [];
  const events = pullAll(engine, images, {
    ...options,
    onFailure: (_reference, error) => {
      failures.push(error);
      return { isReportedLater: failures.length === 1 && !options.ignoreFailures };
    },
  });
  yield* events;
  if (failures.length > 0 && !options.ignoreFailures) throw failures[0];
}

/**
 * Pulls images concurrently and reports their progress. A failure is reported immediately; the other
 * pulls continue.
 */
export async function* pullAll(
  engine: Engine,
  images: readonly WantedImage[],
  options: {
    /** `isReportedLater`: the reason is not shown with the progress, because the call fails with it. */
    readonly onFailure: (reference: string, error: unknown) => { readonly isReportedLater: boolean };
    readonly credentials?: CredentialSource | undefined;
    readonly signal: AbortSignal;
  },
): AsyncGenerator<ChangeEvent, void, undefined> {
  const queue = new EventQueue<ChangeEvent>(1000);
  const work = Promise.all(
    images.map(async (image) => {
      try {
        await pullOne(engine, image, options, (event) => {
          // A slow client may miss progress events, but not completions.
          if (!queue.isFull || event.kind !== 'progress' || event.currentBytes === undefined)
            void queue.push(event);
        });
      } catch (error) {
        const { isReportedLater } = options.onFailure(image.reference, error);
        const reason = error instanceof Error ? error.message : String(error);
        void queue.push(
          isReportedLater
            ? imageEvent(image.reference, 'error', 'Error')
            : imageEvent(image.reference, 'error', 'Error', reason),
        );
      }
    }),
  ).then(
    () => queue.end(),
    (error: unknown) => queue.end(error),
  );
  yield* queue;
  await work;
}

async function pullOne(
  engine: Engine,
  image: WantedImage,
  options: { readonly credentials?: CredentialSource | undefined; readonly signal: AbortSignal },
  push: (event: ChangeEvent) => void,
): Promise<void> {
  const { reference, platform, policy } = image;
  const here = policy === 'always' ? null : await engine.images.get(reference);
  if (
    here !== null &&
    (platform === undefined || platformMatches({ ...here, variant: '' }, parsePlatform(platform)))
  )
    return;
  if (policy === 'never') {
    const other =
      here === null
        ? ''
        : ` for ${platform ?? ''} (the local one is for ${here.os}/${here.architecture})`;
    throw new AppError({
      code: 'DAEMON_IMAGE_NOT_FOUND',
      message: `no such image: ${reference}${other}, and its pull policy is never`,
      fact: { kind: 'not-pulled' },
      hint: `flotilla pull ${reference}`,
    });
  }
  push(imageEvent(reference, 'working', 'Pulling'));
  const id = `Image ${reference}`;
  await engine.images
    .pull({
      reference,
      platform,
      ...options,
      onProgress: (one) => isOfLayer(one) && push(layerEvent(id, one, texts[one.status])),
    })
    .catch((error: unknown) => {
      throw inDockersWords(error, reference);
    });
  push(imageEvent(reference, 'done', 'Pulled'));
}

/** Scripts tell a denied pull from other failures by these words. */
function inDockersWords(error: unknown, reference: string): unknown {
  const name = parseImageName(reference);
  if (!isAppError(error, 'ENGINE_PULL_DENIED') || !name.ok) return error;
  const words = `pull access denied for ${familiarName(name.value)}, repository does not exist or may require a login`;
  return new AppError({ code: error.code, message: `${words}: ${error.message}`, hint: error.hint });
}

const texts: Readonly<Record<PullProgress['status'], string>> = {
  resolving: 'Pulling',
  waiting: 'Waiting',
  downloading: 'Downloading',
  extracting: 'Extracting',
  exists: 'Already exists',
  complete: 'Pull complete',
  pulled: 'Pulled',
};

/** The events of a pull that is part of another operation, including its start and end. */
export function layerEvents(reference: string, one: PullProgress): readonly ChangeEvent[] {
  if (isOfLayer(one)) return [layerEvent(`Image ${reference}`, one, texts[one.status])];
  return [imageEvent(reference, one.status === 'pulled' ? 'done' : 'working', texts[one.status])];
}

/** The start and end of the image itself are reported above. */
function isOfLayer(one: PullProgress): boolean {
  return one.status !== 'resolving' && one.status !== 'pulled';
}
