import { join } from 'node:path';
import type { StandbyStep, StandbyStepResult } from '../../api/standby.ts';
import { AppError } from '../../base/app-error.ts';
import { derived } from '../../base/derived.ts';
import { keyedLock } from '../../engine/container/keyed-lock.ts';
import type { Engine } from '../../engine/engine.ts';
import { Generations } from '../../engine/volume/generations.ts';
import { roomIn } from '../../engine/volume/room.ts';
import {
  dropStillCopy,
  restStillCopy,
  stillCopyOf,
  takeStillCopy,
  withStillCopy,
  writersOf,
} from '../../engine/volume/still-copies.ts';
import { type Pipe, requireProgram } from '../../os/programs/program-pipe.ts';
import { sendTree } from '../../os/programs/rsync.ts';
import { changedFiles } from '../../os/standby/changed-files.ts';
import type { Context } from '../context.ts';
import type { Serve } from '../node.ts';
import { volumesOfGroup } from '../volume-data/on-node.ts';
import { servingStep } from '../data-steps/steps.ts';
import { containersWithPath } from '../../engine/volume/volume-users.ts';
import { toldStatuses, copyTimes } from './statuses.ts';
import { pathVolume, placeToRead, steadyPlaceOf, wrapFile } from '../../engine/volume/path-volumes.ts';
import type { VolumeInfo } from '../../model/container.ts';
import { isPathVolume, singleFileLabel } from '../../model/data/path-volume.ts';
import { filesOf, type StillCopy } from '../../os/standby/still-copy.ts';

type Step<Kind> = Extract<StandbyStep, { readonly kind: Kind }>;

/** The steps of a former leader may still be running. `taken`: the generation of each still copy. */
const stateOf = derived((_engine: Engine) => ({
  locked: keyedLock(),
  taken: new Map<string, number>(),
  transfers: new Map<string, AbortController>(),
}));

/** A node's part in a standby copy. */
export function serveStep(context: Context, step: StandbyStep): Serve {
  const { locked, transfers } = stateOf(context.engine);
  return servingStep(async (pipe, given) => {
    // A leader takes one step at a time. So a transfer that still runs has lost its leader, and would wait for it.
    transfers.get(step.id)?.abort(changed('a later step has ended this transfer'));
    const own = new AbortController();
    if (step.kind === 'send' || step.kind === 'receive') transfers.set(step.id, own);
    const signal = AbortSignal.any([given, own.signal]);
    try {
      return await locked(step.id, () => perform(context, step, { pipe, signal }));
    } finally {
      if (transfers.get(step.id) === own) transfers.delete(step.id);
    }
  });
}

async function perform(
  context: Context,
  step: StandbyStep,
  { pipe, signal }: { readonly pipe: Pipe; readonly signal: AbortSignal },
): Promise<StandbyStepResult> {
  const { engine, facts } = context;
  const generations = new Generations(engine.info().dataRoot, step.id);
  const times = copyTimes(engine);
  signal.throwIfAborted();
  switch (step.kind) {
    case 'begin': {
      requireProgram('rsync', facts.hostname);
      const base = await generations.begin();
      return { ...(base === undefined ? {} : { base }), roomBytes: await roomIn(generations.dir) };
    }
    case 'snapshot':
      times.taken.set(step.id, context.clock.monotonicMs());
      return {
        snapshot: await snapshot(context, step, signal).finally(() =>
          restStillCopy(engine, stillIdOf(step)),
        ),
      };
    case 'send':
      return send(engine, step, { pipe, signal }).then(() => ({}));
    case 'receive':
      return generations.receive(step, pipe, signal).then(() => ({}));
    case 'seal':
      return generations.seal(step.generation, signal).then(() => ({}));
    case 'stage': {
      const link = (dir: string): Promise<void> => generations.link(step, join(dir, '_data'), signal);
      return (await engine.volumes.transfers()).receiveBy(step.as, link, signal).then(() => ({}));
    }
    case 'tidy':
      await (step.generation === undefined
        ? generations.removeAll()
        : generations.removeBefore(step.generation));
      toldStatuses(engine).set(step.id, step.statuses ?? []);
      if (step.statuses === undefined) await dropStillCopy(engine, stillIdOf(step));
      else times.arrived.set(step.id, times.taken.get(step.id) ?? -Infinity);
      return {};
  }
}

async function snapshot(
  context: Context,
  step: Step<'snapshot'>,
  signal: AbortSignal,
): Promise<NonNullable<StandbyStepResult['snapshot']>> {
  const { engine, facts, clock } = context;
  const { taken } = stateOf(engine);
  const [id, beganMs] = [stillIdOf(step), clock.nowMs()];
  requireProgram('rsync', facts.hostname);
  const found = await volumesOfGroup(context, step);
  const missing = step.names.find((name) => !found.some((one) => one.name === name));
  if (missing !== undefined) throw changed(`${facts.hostname} has no files of volume ${missing}`);
  const names = found.map((one) => one.name);
  taken.delete(step.id);
  using held = new DisposableStack();
  const { timeMs, pauseMs, dirs } = await takeStillCopy(engine, {
    id,
    sources: found.map(({ name, mountpoint }) =>
      isPathVolume(name) ? steadyPlaceOf(name, 'standby', held) : mountpoint,
    ),
    writers: () => [
      ...new Set([
        ...writersOf(engine, names),
        ...names.filter(isPathVolume).flatMap((one) => containersWithPath(engine, one)),
      ]),
    ],
    pauseMsMax: step.pauseMsMax,
    signal,
  });
  const volumes = [];
  for (const [index, volume] of found.entries()) {
    const { name, labels, createdMs } = volume;
    if ((await volumeNamed(engine, name))?.createdMs !== createdMs)
      throw changed(`volume ${name} was replaced during the copy`);
    const copy = copyToSend(engine, id, volume);
    if (singleFileLabel in labels) await wrapFile(dirs[index] ?? '', filesOf(copy), signal);
    const files = await changedFiles(copy, step, signal);
    volumes.push({ volume: { name, labels, createdMs }, ...files });
  }
  taken.set(step.id, step.generation);
  return { afterMs: timeMs - beganMs, pauseMs, volumes };
}

async function send(
  engine: Engine,
  step: Step<'send'>,
  { pipe, signal }: { readonly pipe: Pipe; readonly signal: AbortSignal },
): Promise<void> {
  const volume = await volumeNamed(engine, step.name);
  const gone = changed(`the still copy of volume ${step.name} is gone`);
  if (volume === null || stateOf(engine).taken.get(step.id) !== step.generation) throw gone;
  const { dir } = copyToSend(engine, stillIdOf(step), volume);
  const sending = (): Promise<void> =>
    sendTree({ dir, configPath: join(dir, 'rsyncd.conf') }, pipe, signal);
  if (!(await withStillCopy(engine, stillIdOf(step), sending))) throw gone;
}

async function volumeNamed(engine: Engine, name: string): Promise<VolumeInfo | null> {
  return isPathVolume(name) ? pathVolume(name) : engine.volumes.get(name);
}

/** A single file gets a second still copy, which is a directory. */
function copyToSend(engine: Engine, id: string, { name, labels, mountpoint }: VolumeInfo): StillCopy {
  const source = isPathVolume(name) ? placeToRead(name, 'standby') : mountpoint;
  return stillCopyOf(engine, id, singleFileLabel in labels ? `${source}/` : source);
}

function stillIdOf({ id }: Pick<StandbyStep, 'id'>): string {
  return `standby-${id}`;
}

function changed(message: string): AppError {
  return new AppError({
    code: 'CLUSTER_STANDBY_FAILED',
    message,
    hint: 'the copy is tried again by itself',
  });
}
