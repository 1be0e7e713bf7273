import { join } from 'node:path';
import { AppError } from '../../src/base/app-error.ts';
import type { Incoming, VolumeTransfers } from '../../src/engine/volume/volume-transfers.ts';
import { isPathVolume } from '../../src/model/data/path-volume.ts';
import type { Pipe } from '../../src/os/programs/program-pipe.ts';
import { removeCopies } from './directories.ts';
import type { Machine } from './machine.ts';
import type { Entry } from './memory-files.ts';

/** What is on its way between two machines: the pipe only carries the index. */
const sent: (readonly Entry[])[] = [];

/** What each disk has left. A volume takes one byte. */
export const space = { freeBytes: 2, roomBytes: 2 };

const failure = (message: string): AppError => new AppError({ code: 'ENGINE_VOLUME_COPY', message });

export async function sendEntries(entries: readonly Entry[], { write }: Pipe): Promise<void> {
  await write(Buffer.from(`${sent.push(entries) - 1}`));
}

/** Like rsync, which is killed, it ends with the signal. */
export async function receiveEntries({ input }: Pipe, signal: AbortSignal): Promise<readonly Entry[]> {
  signal.throwIfAborted();
  const aborted = new Promise<never>((_, reject) =>
    signal.addEventListener('abort', () => reject(signal.reason)),
  );
  return Promise.race([firstEntries(input), aborted]);
}

async function firstEntries(input: Pipe['input']): Promise<readonly Entry[]> {
  for await (const chunk of input) return sent[Number(Buffer.from(chunk))] ?? [];
  throw failure('nothing has arrived');
}

/** Copies the entries of volumes instead of files. What has been received ends with the daemon, as it really does. */
export function fakeTransfers(machine: Machine): VolumeTransfers {
  const { binds, copies, engine } = machine;
  const { volumes } = engine;
  const root = `${engine.info().dataRoot}/volumes/.incoming`;
  const dirOf = ({ name, id }: Incoming): string => join(root, name, id);
  removeCopies(root);
  return {
    survey: async () => ({ sizeBytes: 1, fileCount: 1, ...space }),
    send: async (name, pipe, signal) => {
      await machine.work('sends a volume', signal);
      const entries = isPathVolume(name) ? binds.get(name) : await machine.entriesOf(name);
      if (entries === undefined) throw failure(`${name} does not exist`);
      await sendEntries([...entries], pipe);
    },
    receive: async (incoming, pipe, signal) => {
      const entries = await receiveEntries(pipe, signal);
      await machine.work('receives a volume', signal);
      copies.set(`${dirOf(incoming)}/_data`, new Set(entries));
    },
    link: async (incoming) =>
      void copies.set(`${dirOf(incoming)}/_data`, new Set(await machine.entriesOf(incoming.from))),
    receiveBy: (incoming, fill) => fill(dirOf(incoming)),
    received: async (incoming) => {
      if (!copies.has(`${dirOf(incoming)}/_data`)) throw failure('the copy is gone');
      return `${dirOf(incoming)}/_data`;
    },
    makeVolume: async (incoming, labels) => {
      const { name } = incoming;
      await machine.work('installs a volume');
      const entries = copies.get(`${dirOf(incoming)}/_data`);
      if (entries === undefined) throw failure('the copy is gone');
      await volumes.create({ name, labels, driver: 'local', options: {} });
      await machine.setEntries(name, new Set(entries));
    },
    renew: async (name, labels) => {
      Object.assign(
        (await volumes.get(name)) ?? {},
        { createdMs: machine.process.clock.nowMs() },
        labels && { labels },
      );
      await machine.work('has installed a volume');
    },
    discard: async (incoming) => removeCopies(dirOf(incoming)),
  };
}
