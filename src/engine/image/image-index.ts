import { AppError } from '../../base/app-error.ts';
import type { ImageInfo } from '../../model/container.ts';
import { readTextIfThere, writeFileDurable } from '../../os/files.ts';
import {
  isRecord,
  listIn,
  numberIn,
  recordIn,
  parseTrustedJson,
  textIn,
  textMapIn,
  textsIn,
} from '../../base/record.ts';
import type { JsonRecord } from '../../base/record.ts';

/** The record of an image. References are canonical: `docker.io/library/nginx:latest`. */
export type ImageRecord = Omit<ImageInfo, 'tags'> & {
  /** The lowest layer first. */
  readonly diffIds: readonly string[];
  /** All its blobs in the content store: manifest, configuration, layers. */
  readonly blobs: readonly string[];
};

export type ImageIndexState = {
  readonly images: ReadonlyMap<string, ImageRecord>;
  readonly references: ReadonlyMap<string, string>;
};

export type ImageIndex = {
  readonly state: () => ImageIndexState;
  /** When a reference was last given to its image; null if that is not recorded. */
  readonly namedMs: (reference: string) => number | null;
  /** Applies changes one at a time; each is durable before it becomes visible. */
  readonly change: (next: (state: ImageIndexState) => ImageIndexState, naming?: Naming) => Promise<void>;
};

/** The references that a change gives to an image, even if it had them before; by default, at the present time. */
type Naming = { readonly references: readonly string[]; readonly atMs?: number | undefined };

type Times = ReadonlyMap<string, number>;

const formatVersion = 1;

/** The list of images: a single file that is replaced as a whole, so it is always consistent. */
export async function openImageIndex(path: string, nowMs: () => number): Promise<ImageIndex> {
  let { state, times } = parseIndex(await readTextIfThere(path), path);
  let queue: Promise<void> = Promise.resolve();
  return {
    state: () => state,
    namedMs: (reference) => times.get(reference) ?? null,
    change: (next, { references, atMs = nowMs() } = { references: [] }) => {
      const work = queue.then(async () => {
        const wanted = next(state);
        if (wanted === state) return;
        const all = [...times, ...references.map((one) => [one, atMs] as const)];
        const kept = new Map(all.filter(([one]) => wanted.references.has(one)));
        await writeFileDurable(path, indexText(wanted, kept));
        [state, times] = [wanted, kept];
      });
      queue = work.catch(() => undefined);
      return work;
    },
  };
}

function indexText(state: ImageIndexState, times: Times): string {
  const images = [...state.images.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  const references = Object.fromEntries([...state.references].sort(([a], [b]) => (a < b ? -1 : 1)));
  const namedMs = Object.fromEntries(times);
  return `${JSON.stringify({ version: formatVersion, images, references, namedMs })}\n`;
}

function parseIndex(text: string | null, path: string): { state: ImageIndexState; times: Times } {
  if (text === null) return { state: { images: new Map(), references: new Map() }, times: new Map() };
  const value = parseTrustedJson(text);
  if (!isRecord(value) || value['version'] !== formatVersion) {
    throw new AppError({
      code: 'ENGINE_IMAGE_INVALID',
      message: `${path} is not an image list that this version can read`,
      hint: 'move it away and pull the images again; existing layers are reused',
    });
  }
  const images = new Map(
    (listIn(value, 'images') ?? []).filter(isRecord).map((one) => [textIn(one, 'id'), recordOf(one)]),
  );
  const references = new Map(
    Object.entries(textMapIn(value, 'references')).filter(([, id]) => images.has(id)),
  );
  const named = recordIn(value, 'namedMs') ?? {};
  const times = new Map(Object.keys(named).map((one) => [one, numberIn(named, one)]));
  return { state: { images, references }, times };
}

function recordOf(value: JsonRecord): ImageRecord {
  const config = recordIn(value, 'config') ?? {};
  const health = recordIn(config, 'healthcheck');
  return {
    id: textIn(value, 'id'),
    repoDigests: textsIn(value, 'repoDigests'),
    diffIds: textsIn(value, 'diffIds'),
    blobs: textsIn(value, 'blobs'),
    sizeBytes: numberIn(value, 'sizeBytes'),
    createdMs: numberIn(value, 'createdMs'),
    os: textIn(value, 'os'),
    architecture: textIn(value, 'architecture'),
    ...(value['isCopy'] === true ? { isCopy: true } : {}),
    config: {
      user: textIn(config, 'user'),
      env: textsIn(config, 'env'),
      entrypoint: textsIn(config, 'entrypoint'),
      cmd: textsIn(config, 'cmd'),
      workingDir: textIn(config, 'workingDir'),
      labels: textMapIn(config, 'labels'),
      exposedPorts: textsIn(config, 'exposedPorts'),
      volumes: textsIn(config, 'volumes'),
      stopSignal: textIn(config, 'stopSignal'),
      healthcheck:
        health === null
          ? null
          : {
              test: textsIn(health, 'test'),
              intervalMs: numberIn(health, 'intervalMs'),
              timeoutMs: numberIn(health, 'timeoutMs'),
              startPeriodMs: numberIn(health, 'startPeriodMs'),
              startIntervalMs: numberIn(health, 'startIntervalMs'),
              retries: numberIn(health, 'retries'),
            },
    },
  };
}
