import type { VolumeStepResult } from '../../api/volume-data.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import { humanSize } from '../../base/units.ts';
import { slotLabel } from '../../engine/volume/local-volumes.ts';
import { lastReserveOf } from '../../engine/volume/room.ts';
import type { Hold } from '../../manager/holds.ts';
import type { DataMove } from '../../model/data/data-hold.ts';
import { dataText } from '../../model/data/data-record.ts';
import { isLocalRepository } from '../../model/data/restic-variables.ts';
import { originLabel, originOf } from '../../model/data/snapshots.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import type { CopyPass } from '../../os/programs/rsync.ts';
import type { Node } from '../node.ts';
import {
  type Command,
  copyNameOf,
  holding,
  install,
  locked,
  never,
  reportLeft,
  restarted,
  stopFor,
} from '../data-steps/command.ts';
import { copyImages } from './copy-images.ts';
import { joinSteps, takeStep } from '../data-steps/steps.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import { arrivalObstacle } from '../data-steps/arrival.ts';
import { refuseLeftFiles } from '../project-files/left-behind.ts';
import { currentData } from '../../cluster/decide/locations/node-data.ts';

/** `volume move`: nothing is copied unless all of it can move. */
export async function moveNamed(command: Command, name: string, reference: string): Promise<void> {
  const { holds, report } = command;
  const to = command.nodeOf(reference);
  const groups = holds.groupsNamed(name);
  if (groups.length === 0)
    throw new AppError({
      code: 'CLUSTER_MOVE_REFUSED',
      message: `no node has files of volume ${name}`,
      hint: 'its first container decides where it is: give that service a constraint',
    });
  const moves = groups.filter((one) => one.nodeId !== to.id).map((one) => holds.planMove(one, to));
  if (moves.length === 0)
    report({
      kind: 'progress',
      id: `Volume ${name}`,
      status: 'done',
      text: 'Already',
      details: `on ${to.hostname}`,
    });
  for (const one of moves) await move(command, one);
}

/** `node update --move-data`: moves what can move, and then fails if anything is left. */
export async function moveAll(command: Command, reference: string): Promise<void> {
  const { holds, context, signal, report } = command;
  const node = command.nodeOf(reference);
  // Data that no service mounts goes to one node, because the next `up` may need it together.
  let unusedTo: string | null = null;
  for (const group of holds.groupsOnNode(node.id)) {
    try {
      const isUnused = group.serviceIds.length === 0;
      const planned = holds.planMove(
        group,
        isUnused && unusedTo !== null ? command.nodeOf(unusedTo) : null,
      );
      await move(command, planned);
      if (isUnused) unusedTo = planned.toNodeId;
    } catch (error) {
      if (!isAppError(error) || signal.aborted || !refusals.includes(error.code)) throw error;
      report({
        kind: 'warning',
        code: error.code,
        message: `${error.message}${error.hint === undefined ? '' : ` (${error.hint})`}`,
      });
    }
  }
  const left = currentData(context.queries.view(), command.nodeOf(node.id));
  const path = left.find((one) => one.kind === 'path')?.name;
  if (left.length > 0)
    throw new AppError({
      code: 'CLUSTER_MOVE_REFUSED',
      message: `data stays on ${node.hostname}: ${left.map(dataText).join(', ')}`,
      hint:
        path === undefined
          ? 'the warnings say why'
          : `move a path by its name: \`flotilla volume move ${shellWord(path)} NODE\`; ` +
            `or give it up: \`flotilla node update --forget-data ${shellWord(path)} ${node.hostname}\``,
    });
}

const refusals: readonly string[] = ['CLUSTER_MOVE_REFUSED', 'CLUSTER_DATA_BUSY'];

type Volume = NonNullable<VolumeStepResult['volumes']>[number];
type Moving = Command & {
  readonly hold: Hold;
  readonly from: Node;
  readonly to: Node;
  readonly id: string;
};

/** Copying goes on while the containers run as long as a pass takes more than this, so that the last one is short. */
const shortPassMs = 3_000;
const livePassesMax = 3;

function move(command: Command, { group, toNodeId }: DataMove): Promise<void> {
  return locked(command, { operation: 'move', group }, (own) => {
    // The move may have waited, while a deployment or another move has changed what belongs together.
    const now = own.holds
      .groupsOnNode(group.nodeId)
      .find(({ volumeIds, slots }) =>
        [...volumeIds, ...slots].some((id) => [...group.volumeIds, ...group.slots].includes(id)),
      );
    if (
      now === undefined &&
      group.volumeIds.some((id) => own.context.queries.get('volume', id)?.nodeId !== group.nodeId)
    )
      throw new AppError({
        code: 'CLUSTER_MOVE_REFUSED',
        message: 'the data has left its node meanwhile',
        hint: 'flotilla volume ls --all-nodes',
      });
    return moveLocked(own, own.holds.planMove(now ?? group, own.nodeOf(toNodeId)));
  });
}

/**
 * Until `hold.move` is stored, the volumes on the former node count, and any failure starts the containers there.
 * By then, the copies are complete and on disk.
 */
async function moveLocked(command: Command, planned: DataMove): Promise<void> {
  const { context, signal, report } = command;
  const [from, to] = [context.node(planned.group.nodeId), context.node(planned.toNodeId)];
  const id = planned.data
    .map(dataText)
    .join(', ')
    .replace(/^./, (first) => first.toUpperCase());
  await refuseLeftFiles(context, planned, signal);
  let volumes: readonly Volume[] = [];
  await holding(
    command,
    { ...planned.group, purpose: `moved to ${to.hostname}`, isStopping: false },
    {
      work: async (hold) => {
        const moving = { ...command, hold, from, to, id };
        volumes = await survey(moving, planned);
        await copyImages(context, { from, to, tasks: hold.tasks(), signal }, ({ code, message }) =>
          report({ kind: 'warning', code, message: `an image was not copied in advance: ${message}` }),
        );
        for (
          let passes = 0, tookMs = Infinity;
          passes < livePassesMax && tookMs > shortPassMs;
          passes += 1
        )
          tookMs = await copy(moving, volumes, 'live');
        const stopped = await stopFor(command, hold, id);
        // A container that has started meanwhile may have added one.
        volumes = await volumesOn(moving, planned);
        await copy(moving, volumes, 'final');
        await copy(moving, volumes, 'check');
        const left = volumes.map(({ name, createdMs, labels }) => ({
          slot: labels[slotLabel],
          name,
          createdMs,
          copyName: copyNameOf(command, hold, { name, verb: 'moved' }),
        }));
        const revision = await handOver(moving, volumes, () => hold.move(planned, left));
        report({
          kind: 'progress',
          id,
          status: 'done',
          text: 'Moved',
          details: `from ${from.hostname} to ${to.hostname}`,
        });
        for (const one of left) reportLeft(command, from, one);
        warnOfSchedules(moving, volumes);
        await restarted(command, stopped, revision);
      },
      cleanUp: async (hold) => {
        for (const { name } of volumes)
          await takeStep(to, { kind: 'discard', name, id: hold.id }, { signal: never });
      },
    },
  );
}

function warnOfSchedules({ context, from, to, report }: Moving, volumes: readonly Volume[]): void {
  for (const { key, value } of context.queries.records(backupRecords)) {
    const { source } = value.plan;
    if (source.kind !== 'volume' || !volumes.some((one) => one.name === source.name)) continue;
    const place = source.repository['RESTIC_REPOSITORY'] ?? '';
    if (!isLocalRepository(place)) continue;
    const message =
      `schedule ${key} backs up ${source.name} to ${place}, which is now a path on ${to.hostname} instead of ` +
      `${from.hostname} (to check that it works: flotilla backup run ${key})`;
    report({ kind: 'warning', code: 'ENGINE_VOLUME_BACKUP', message });
  }
}

/** A copy that is certain not to count is removed again. If the leader is lost, nobody can be certain. */
async function handOver(
  moving: Moving,
  volumes: readonly Volume[],
  store: () => Promise<number>,
): Promise<number> {
  const { hold, to } = moving;
  const installed: string[] = [];
  const undo = async (error: unknown): Promise<never> => {
    for (const name of installed)
      await takeStep(to, { kind: 'remove', name }, { signal: never }).catch(() => undefined);
    throw error;
  };
  for (const volume of volumes) {
    const { name } = volume;
    const labels = { ...volume.labels, [originLabel]: originOf(volume) };
    await install(moving, hold, { node: to, name, labels }).catch(undo);
    installed.push(name);
  }
  return store().catch((error: unknown) =>
    isAppError(error, 'CLUSTER_MOVE_REFUSED') ? undo(error) : Promise.reject(error),
  );
}

function namesOf({ data }: DataMove): string[] {
  return data.filter((one) => one.kind !== 'anonymous').map((one) => one.name);
}

async function volumesOn({ from, signal }: Moving, planned: DataMove): Promise<readonly Volume[]> {
  const step = {
    kind: 'survey',
    names: namesOf(planned),
    slots: planned.group.slots,
    isSized: false,
  } as const;
  return (await takeStep(from, step, { signal })).volumes ?? [];
}

/** The volumes to copy. Errors: if the new node can't take them. */
async function survey(
  { from, to, signal, report }: Moving,
  planned: DataMove,
): Promise<readonly Volume[]> {
  const step = {
    kind: 'survey',
    names: namesOf(planned),
    slots: planned.group.slots,
    isSized: true,
  } as const;
  const { volumes = [], sizeBytes = 0 } = await takeStep(from, step, { signal });
  const there = await takeStep(to, { ...step, slots: [], isSized: false }, { signal });
  const refuse = (reason: string, hint: string | undefined): AppError =>
    new AppError({ code: 'CLUSTER_MOVE_REFUSED', message: `${to.hostname} ${reason}`, hint });
  const missing = step.names.find(
    (name) => isPathVolume(name) && !volumes.some((one) => one.name === name),
  );
  if (missing !== undefined)
    throw new AppError({
      code: 'CLUSTER_MOVE_REFUSED',
      message: `${missing} does not exist on ${from.hostname}`,
      hint: `mount its disk, or give it up: flotilla node update --forget-data ${shellWord(missing)} ${from.hostname}`,
    });
  for (const { name, users } of there.volumes ?? []) {
    if (users.length > 0)
      throw refuse(
        `has a volume ${name} of its own, which ${users.join(', ')} mounts`,
        'remove that container first',
      );
    if (!volumes.some((one) => one.name === name))
      throw refuse(`has files for volume ${name}, and ${from.hostname} has none`, 'see docs/data.md');
  }
  const obstacle = await arrivalObstacle(from, there, signal);
  if (obstacle !== null) throw refuse(`can't take the data: ${obstacle.message}`, obstacle.hint);
  const { freeBytes = 0, roomBytes = freeBytes } = there;
  const space = `has ${humanSize(freeBytes)} free, and the data needs ${humanSize(sizeBytes)}`;
  if (sizeBytes + lastReserveOf(freeBytes) > freeBytes)
    throw refuse(`${space}, plus a reserve`, 'on that node: flotilla system prune');
  if (sizeBytes > roomBytes) {
    const message = `${to.hostname} ${space}, so its disk will be nearly full`;
    report({ kind: 'warning', code: 'ENGINE_VOLUME_COPY', message });
  }
  return volumes;
}

const textOfPass = { live: 'Copying', final: 'Copying the rest', check: 'Verifying' };
const reportMs = 200;

/** Returns how long it took. */
async function copy(moving: Moving, volumes: readonly Volume[], pass: CopyPass): Promise<number> {
  const {
    context: { clock },
    hold,
    from,
    to,
    id,
    signal,
    report,
  } = moving;
  const beganMs = clock.monotonicMs();
  const event = { kind: 'progress', id, status: 'working', text: textOfPass[pass] } as const;
  let [sentBytes, reportedMs] = [0, beganMs];
  const onSent = (sizeBytes: number): void => {
    sentBytes += sizeBytes;
    if (clock.monotonicMs() - reportedMs < reportMs) return;
    reportedMs = clock.monotonicMs();
    report({ ...event, currentBytes: sentBytes, details: humanSize(sentBytes) });
  };
  report(event);
  for (const { name } of volumes)
    await joinSteps(
      [
        (io) => takeStep(from, { kind: 'send', name, pass }, io),
        (io) => takeStep(to, { kind: 'receive', name, id: hold.id, pass }, io),
      ],
      { signal, onSent },
    );
  return clock.monotonicMs() - beganMs;
}
