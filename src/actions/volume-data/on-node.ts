import type { VolumeStep, VolumeStepResult } from '../../api/volume-data.ts';
import { AppError } from '../../base/app-error.ts';
import { volumesOfSlots } from '../../engine/volume/local-volumes.ts';
import type { VolumeInfo } from '../../model/container.ts';
import type { Pipe } from '../../os/programs/program-pipe.ts';
import type { Context } from '../context.ts';
import type { Serve } from '../node.ts';
import { takeResticStep } from './restic-steps.ts';
import { servingStep, warningsTo } from '../data-steps/steps.ts';
import { usersOf, whileStopped } from '../../engine/volume/volume-users.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import { pathVolume } from '../../engine/volume/path-volumes.ts';
import { describePlace } from '../../engine/volume/places/describe-place.ts';
import { installReceived } from '../../engine/volume/places/install.ts';

/** A node's part in a move, a backup or a restore. */
export function serveStep(context: Context, step: VolumeStep): Serve {
  return servingStep((pipe, signal) => perform(context, step, { pipe, signal }));
}

async function perform(
  context: Context,
  step: VolumeStep,
  { pipe, signal }: { readonly pipe: Pipe; readonly signal: AbortSignal },
): Promise<VolumeStepResult> {
  const { engine } = context;
  const transfers = await engine.volumes.transfers();
  switch (step.kind) {
    case 'survey':
      return survey(context, step);
    case 'send': {
      const send = (until: AbortSignal): Promise<void> => transfers.send(step.name, pipe, until);
      await (step.pass === 'live' ? send(signal) : whileStopped(engine, { ...step, signal }, send));
      return {};
    }
    case 'receive':
      await transfers.receive(step, pipe, signal).catch(async (error: unknown) => {
        await transfers.discard(step);
        throw error;
      });
      return {};
    case 'install': {
      const kept = await installReceived(engine, step, signal);
      return kept === null ? { isReplaced: false } : { isReplaced: true, kept };
    }
    case 'link':
      await transfers.link(step, signal);
      return {};
    case 'discard':
      await transfers.discard(step);
      return {};
    case 'remove':
      // A path is also a directory of the user's. The next move sets its files aside.
      if (!isPathVolume(step.name)) await engine.volumes.remove(step.name);
      return {};
    default:
      return takeResticStep(context, step, { signal, warn: warningsTo(pipe) });
  }
}

/** The volumes with these names, and those that the next containers of these slots would get. */
export async function volumesOfGroup(
  { engine: { volumes }, facts }: Context,
  { names, slots }: { readonly names: readonly string[]; readonly slots: readonly string[] },
): Promise<VolumeInfo[]> {
  const all = await volumes.list();
  const paths = names.filter(isPathVolume).flatMap((name) => pathVolume(name) ?? []);
  const found = [
    ...all.filter((one) => names.includes(one.name)),
    ...paths,
    ...volumesOfSlots(all, slots),
  ];
  const mounted = found.find((one) => Object.keys(one.options).length > 0);
  if (mounted !== undefined)
    throw new AppError({
      code: 'CLUSTER_MOVE_REFUSED',
      message: `${facts.hostname} has a volume ${mounted.name} with driver options`,
    });
  return found;
}

async function survey(
  context: Context,
  { isSized, ...group }: Extract<VolumeStep, { readonly kind: 'survey' }>,
): Promise<VolumeStepResult> {
  const {
    engine: { volumes },
    facts,
  } = context;
  const found = await volumesOfGroup(context, group);
  const sizes = await (
    await volumes.transfers()
  ).survey(isSized ? found.map((one) => one.name) : [], facts.hostname);
  return {
    ...sizes,
    places: await Promise.all(group.names.map((name) => describePlace(context.engine, name))),
    volumes: found.map(({ name, labels, createdMs }) => ({
      name,
      labels,
      createdMs,
      users: usersOf(context.engine, name),
    })),
  };
}
