import { AppError } from '../base/app-error.ts';
import type { Engine } from '../engine/engine.ts';
import type { ImageInfo } from '../model/container.ts';
import { dataDirIn } from '../model/data/databases.ts';
import type { TaskImage } from '../model/task-object.ts';

/** The properties of an image that concern its containers. */
export function taskImageOf({ id, config, ...image }: ImageInfo): TaskImage {
  const { volumes, healthcheck, entrypoint, cmd, exposedPorts } = config;
  const { createdMs, sizeBytes, os, architecture } = image;
  const ports = exposedPorts.filter((one) => one.length <= wordLengthMax);
  const dataDir = dataDirIn(config.env);
  return {
    id,
    hasVolumes: volumes.length > 0,
    ...(volumes.length === 0 || volumes.join().length > volumesLengthMax ? {} : { volumes }),
    hasHealthcheck: healthcheck !== null && healthcheck.test[0] !== 'NONE',
    ...(entrypoint.length === 0 ? {} : { entrypoint: cut(entrypoint) }),
    ...(cmd.length === 0 ? {} : { cmd: cut(cmd) }),
    ...(dataDir === undefined || dataDir.length > shownLengthMax ? {} : { dataDir }),
    ...(ports.length === 0 ? {} : { exposedPorts: ports.slice(0, exposedPortsMax) }),
    origin: {
      createdMs: isTime(createdMs) ? createdMs : 0,
      sizeBytes,
      os: shortened(os),
      architecture: shortened(architecture),
    },
  };
}

/** An image can have any date, but reports only from 1970 to 9999. */
function isTime(ms: number): boolean {
  const year = new Date(ms).getUTCFullYear();
  return year >= 1970 && year <= 9999;
}

/** Otherwise, its programs would end with "exec format error". Errors: ENGINE_IMAGE_PLATFORM. */
export async function checkArchitecture(
  engine: Pick<Engine, 'canRun'>,
  { os, architecture }: Pick<ImageInfo, 'os' | 'architecture'>,
  name: string,
): Promise<void> {
  if (await engine.canRun(architecture)) return;
  throw new AppError({
    code: 'ENGINE_IMAGE_PLATFORM',
    message: `the image ${name} is for ${shortened(os)}/${shortened(architecture)}, which this node can't run`,
    hint: 'use an image for this node, or install an emulator: sudo apt-get install qemu-user-static',
  });
}

/**
 * NOTE: the texts in an image can have any length, such as a script as its command. But the status of a task is
 * stored on each manager, and the store rejects large objects, with all other news of the node.
 */
const shownLengthMax = 500;
/** For an architecture or a port. */
const wordLengthMax = 40;
const exposedPortsMax = 20;
const volumesLengthMax = 2_000;

function shortened(word: string): string {
  return word.slice(0, wordLengthMax);
}

function cut(words: readonly string[]): readonly string[] {
  let rest = shownLengthMax;
  const shown: string[] = [];
  for (const word of words) {
    if (word.length > rest) return [...shown, `${word.slice(0, rest)}…`];
    shown.push(word);
    rest = Math.max(0, rest - word.length - 1);
  }
  return words;
}
