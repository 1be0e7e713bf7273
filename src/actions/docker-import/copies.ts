import { dirname, join } from 'node:path';
import type { ImportStep, ImportStepResult } from '../../api/docker-import.ts';
import { randomHexId } from '../../base/ids.ts';
import { VolumePlace } from '../../engine/volume/places/volume-place.ts';
import { lastReserveOf, withinRoom } from '../../engine/volume/room.ts';
import type { Incoming } from '../../engine/volume/volume-transfers.ts';
import { importFailure } from '../../model/backups/docker-import.ts';
import { keptName } from '../../model/data/data-hold.ts';
import { exchange } from '../../os/exchange.ts';
import { ensureDir, freeBytes, listDir, removeTree, renamePath, syncDir } from '../../os/files.ts';
import { lastWriteMs } from '../../os/last-write.ts';
import type { Pipe } from '../../os/programs/program-pipe.ts';
import { syncTree } from '../../os/programs/rsync.ts';
import { approach, complete, filesOf, type StillCopy } from '../../os/standby/still-copy.ts';
import { treeSizes } from '../../os/tree-size.ts';
import type { Context } from '../context.ts';
import type { Serve } from '../node.ts';
import { servingStep } from '../data-steps/steps.ts';
import { whileStopped } from '../../engine/volume/volume-users.ts';
import { changeDocker, filesInDocker } from './docker-side.ts';

type Step<Kind> = Extract<ImportStep, { readonly kind: Kind }>;
type Call = { readonly pipe: Pipe; readonly signal: AbortSignal };

const progressMs = 1_000;
/** A copy for Docker waits beside the volume's files, under this prefix. */
const backPrefix = 'flotilla-copy.';
/** After a power cut, a copy can't be trusted, so no other process continues it. */
let ownSuffix: string | undefined;

export function serveStep(context: Context, step: ImportStep): Serve {
  return servingStep((pipe, signal) =>
    step.kind === 'docker'
      ? changeDocker(context, step, signal)
      : perform(context, step, { pipe, signal }),
  );
}

async function perform(
  context: Context,
  step: Exclude<ImportStep, Step<'docker'>>,
  call: Call,
): Promise<ImportStepResult> {
  const { signal } = call;
  const transfers = await context.engine.volumes.transfers();
  const incoming: Incoming = { name: `${step.volume.name.slice(0, 200)}.docker`, id: step.id };
  if (step.kind === 'discard') await transfers.discard(incoming);
  const inDocker = await filesInDocker(context, step, signal);
  switch (step.kind) {
    case 'measure': {
      const { freeBytes: free } = await transfers.survey([], context.facts.hostname);
      const own = await context.engine.volumes.get(step.ownName ?? step.volume.name);
      return {
        sizeBytes: await sizeOf(inDocker),
        roomBytes: free - lastReserveOf(free),
        writtenMs: await lastWriteMs(inDocker),
        ownWrittenMs: own === null ? undefined : await lastWriteMs(own.mountpoint),
      };
    }
    case 'copy':
      if (step.backFrom === undefined)
        await transfers.receiveBy(
          incoming,
          (dir) => copyInUse(context, { source: inDocker, dir }, call),
          signal,
        );
      else {
        const copy = await copyBack(context, step.backFrom, inDocker);
        await copyInUse(context, copy, call);
        await syncTree(copy.dir, signal);
      }
      return {};
    case 'fetch': {
      const fetch = async (): Promise<string> => {
        const dir = dirname(await transfers.received(incoming));
        await complete({ source: inDocker, dir }, signal);
        return filesOf({ dir });
      };
      const inode = await new VolumePlace(context.engine, step).stage(fetch, signal);
      await transfers.discard(incoming);
      return { inode };
    }
    case 'return': {
      const copy = await copyBack(context, step.backFrom, inDocker);
      const id = randomHexId(context.random);
      const kept = join(
        dirname(inDocker),
        keptName('_data', { verb: 'replaced', nowMs: context.clock.nowMs(), id }),
      );
      await whileStopped(context.engine, { name: step.backFrom, signal }, () => complete(copy, signal));
      await renamePath(filesOf(copy), kept);
      await removeTree(copy.dir);
      await syncTree(kept, signal);
      exchange(inDocker, kept);
      await syncDir(dirname(inDocker));
      return { kept };
    }
    default:
      await removeCopies(dirname(inDocker));
      return {};
  }
}

async function copyBack(
  { engine, random }: Context,
  name: string,
  inDocker: string,
): Promise<StillCopy> {
  const source = (await engine.volumes.get(name))?.mountpoint;
  if (source === undefined) throw importFailure(`the volume ${name} was removed meanwhile`);
  const own = backPrefix + (ownSuffix ??= randomHexId(random).slice(0, 12));
  await removeCopies(dirname(inDocker), own);
  const dir = join(dirname(inDocker), own);
  await ensureDir(dir);
  return { source, dir };
}

async function removeCopies(dir: string, except?: string): Promise<void> {
  for (const name of await listDir(dir))
    if (name.startsWith(backPrefix) && name !== except) await removeTree(join(dir, name));
}

/** Writes `COPIED TOTAL`, in bytes, from time to time. */
async function copyInUse({ clock }: Context, copy: StillCopy, { pipe, signal }: Call): Promise<void> {
  const ended = new AbortController();
  const watch = async (): Promise<void> => {
    await clock.sleep(progressMs, ended.signal);
    for (const totalBytes = await sizeOf(copy.source); ;) {
      const beganMs = clock.monotonicMs();
      const copiedBytes = Math.min(totalBytes, await sizeOf(filesOf(copy)));
      ended.signal.throwIfAborted();
      await pipe.write(Buffer.from(`${copiedBytes} ${totalBytes}`));
      // Counting many files must not slow the copy down.
      await clock.sleep(progressMs + 10 * (clock.monotonicMs() - beganMs), ended.signal);
    }
  };
  const room = { dir: copy.dir, reserveBytes: lastReserveOf(await freeBytes(copy.dir)) };
  watch().catch(() => undefined);
  await withinRoom(room, signal, (until) => approach(copy, until)).finally(() => ended.abort());
}

async function sizeOf(dir: string): Promise<number> {
  return (await treeSizes([dir])).get(dir) ?? 0;
}
