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
  stillCopyOf,
  takeStillCopy,
  writersOf,
} from '../../engine/volume/still-copies.ts';
import { type Pipe, requireProgram } from '../../os/programs/program-pipe.ts';
import { sendTree } from '../../os/programs/rsync.ts';
import { changedFiles } from '../../os/standby/changed-files.ts';
import type { Context } from '../context.ts';
import type { Serve } from '../node.ts';
import { volumesOfGroup } from '../volume-data/on-node.ts';
import { servingStep } from '../data-steps/steps.ts';
import { toldStatuses } from './statuses.ts';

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
  signal.throwIfAborted();
  switch (step.kind) {
    case 'begin': {
      requireProgram('rsync', facts.hostname);
      const base = await generations.begin();
      return { ...(base === undefined ? {} : { base }), roomBytes: await roomIn(generations.dir) };
    }
    case 'snapshot':
      return { snapshot: await snapshot(context, step, signal) };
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
  const { timeMs, pauseMs } = await takeStillCopy(engine, {
    id,
    sources: found.map((one) => one.mountpoint),
    writers: () => writersOf(engine, names),
    pauseMsMax: step.pauseMsMax,
    signal,
  });
  const volumes = [];
  for (const { name, labels, createdMs, mountpoint } of found) {
    if ((await engine.volumes.get(name))?.createdMs !== createdMs)
      throw changed(`volume ${name} was replaced during the copy`);
    const files = await changedFiles(stillCopyOf(engine, id, mountpoint), step, signal);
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
  const volume = await engine.volumes.get(step.name);
  if (volume === null || stateOf(engine).taken.get(step.id) !== step.generation)
    throw changed(`the still copy of volume ${step.name} is gone`);
  const { dir } = stillCopyOf(engine, stillIdOf(step), volume.mountpoint);
  await sendTree({ dir, configPath: join(dir, 'rsyncd.conf') }, pipe, signal);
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
