import {
  type StandbyStep,
  type StandbyStepResult,
  standbyStepResult,
  takeStandbyStep,
} from '../../api/standby.ts';
import { AppError } from '../../base/app-error.ts';
import { assert } from '../../base/assert.ts';
import { humanSize } from '../../base/units.ts';
import type { Round, StandbyNodes } from '../../manager/standby/parts.ts';
import type { DataSize } from '../../model/data/data-loss.ts';
import type { CopiedVolume, StandbyCopy } from '../../model/standby/standby.ts';
import type { Pipe } from '../../os/programs/program-pipe.ts';
import type { Context } from '../context.ts';
import type { Node } from '../node.ts';
import { copyImages } from '../volume-data/copy-images.ts';
import { joinSteps, runStep, takeStep as takeVolumeStep } from '../data-steps/steps.ts';
import { arrivalObstacle } from '../data-steps/arrival.ts';

export function takeStep(
  node: Node,
  body: StandbyStep,
  io: Partial<Pipe> & { readonly signal: AbortSignal },
): Promise<StandbyStepResult> {
  const connect = (): ReturnType<Node['connect']> =>
    node.connect(takeStandbyStep, { node: node.id, body }, io.signal);
  return runStep(node, { connect, result: standbyStepResult }, io);
}

/** A still copy on the node with the volumes, which is then sent. The network is never inside the pause. */
export async function copyToStandby(
  context: Context,
  round: Round,
  signal: AbortSignal,
): Promise<StandbyCopy> {
  const { id, names, slots, pauseMsMax } = round;
  const [from, to] = [context.node(round.fromNodeId), context.node(round.toNodeId)];
  const { base = null, roomBytes = 0 } = await takeStep(to, { kind: 'begin', id }, { signal });
  await requireTakeover({ from, to, names }, signal);
  // An image that was built on the other node would be lost with that node.
  await copyImages(context, { from, to, tasks: round.tasks, signal }, ({ message }) =>
    context.log.warn('volume.standby-lacks-image', { node: to.hostname, error: message }),
  );
  const generation = Math.max(round.generation, (base ?? 0) + 1);
  const step = { id, generation };
  // The node only measures a span, so its clock doesn't matter.
  const beganMs = context.clock.nowMs();
  const { snapshot } = await takeStep(
    from,
    { kind: 'snapshot', ...step, base, names, slots, pauseMsMax },
    { signal },
  );
  assert(snapshot !== undefined, 'the step has a result');
  const volumes = snapshot.volumes.map((one) => one.volume);
  await round.beforeSending(volumes);
  const sized = snapshot.volumes.filter((one) => base === null || one.isBaseKnown);
  const neededBytes = sized.reduce((sum, one) => sum + one.newBytes, 0);
  if (neededBytes > roomBytes) throw lacksRoom(to, { neededBytes, roomBytes });
  for (const { volume, isBaseKnown, hasSuspects } of snapshot.volumes) {
    const { name } = volume;
    const first = isBaseKnown || base === null ? 'quick' : 'checksum';
    for (const pass of hasSuspects ? ([first, 'suspects'] as const) : ([first] as const))
      await joinSteps(
        [
          (io) => takeStep(from, { kind: 'send', ...step, name }, io),
          (io) => takeStep(to, { kind: 'receive', ...step, base, name, pass }, io),
        ],
        { signal },
      );
  }
  await takeStep(to, { kind: 'seal', ...step }, { signal });
  const { afterMs, pauseMs } = snapshot;
  return { generation, nodeId: to.id, fromNodeId: from.id, timeMs: beganMs + afterMs, pauseMs, volumes };
}

/** Fails the round if a promotion would fail, so that `status` says so while the original still runs. */
async function requireTakeover(
  { from, to, names }: { readonly from: Node; readonly to: Node; readonly names: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const there = await takeVolumeStep(
    to,
    { kind: 'survey', names, slots: [], isSized: false },
    { signal },
  );
  const obstacle = await arrivalObstacle(from, there, signal);
  if (obstacle !== null)
    throw new AppError({
      code: 'CLUSTER_STANDBY_FAILED',
      message: `a copy on ${to.hostname} could not take over: ${obstacle.message}`,
      hint: obstacle.hint,
    });
}

/** A survey only has the sum of the sizes, so each volume gets its own. */
export async function measureVolumes(
  node: Node,
  names: readonly string[],
  signal: AbortSignal,
): ReturnType<StandbyNodes['measure']> {
  const volumes: CopiedVolume[] = [];
  const sizes: Record<string, DataSize> = {};
  for (const name of names) {
    const found = await takeVolumeStep(
      node,
      { kind: 'survey', names: [name], slots: [], isSized: true },
      { signal },
    );
    volumes.push(...(found.volumes ?? []));
    sizes[name] = {
      sizeBytes: found.sizeBytes ?? 0,
      fileCount: found.fileCount,
      ...(found.modified && { modified: found.modified }),
    };
  }
  return { volumes, sizes };
}

function lacksRoom(
  { hostname }: Node,
  { neededBytes, roomBytes }: { readonly neededBytes: number; readonly roomBytes: number },
): AppError {
  return new AppError({
    code: 'ENGINE_VOLUME_COPY',
    message: `the copy needs ${humanSize(neededBytes)}, and ${hostname} can spare ${humanSize(Math.max(0, roomBytes))}`,
    hint: `on ${hostname}, \`flotilla system df\` shows what uses the space`,
  });
}
