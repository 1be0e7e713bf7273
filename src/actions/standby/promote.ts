import type { StandbyStep } from '../../api/standby.ts';
import { swarmStatus } from '../../api/swarm.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { randomHexId } from '../../base/ids.ts';
import { slotLabel } from '../../engine/volume/local-volumes.ts';
import type { Hold } from '../../manager/holds.ts';
import type { Standbys, Store } from '../../manager/standby/standbys.ts';
import { copyLabels } from '../../model/data/data-hold.ts';
import {
  type CopiedVolume,
  lostWritesText,
  silentWriterText,
  type StandbyCopy,
  standbyRecords,
} from '../../model/standby/standby.ts';
import type { Node } from '../node.ts';
import {
  type Command,
  copyNameOf,
  holding,
  install,
  never,
  reportLeft,
  restarted,
  stopFor,
} from '../data-steps/command.ts';
import { takeStep as takeVolumeStep } from '../data-steps/steps.ts';
import { checkLogins } from '../data-steps/check-logins.ts';
import { warnOfOtherVersion } from '../volume-data/check-version.ts';
import { takeStep } from './copy.ts';
import { Owners } from '../access/owners.ts';
import { storedNameOf } from '../../engine/volume/stored-name.ts';

type Promotion = ReturnType<Standbys['plan']>;
type Promoting = Command & {
  /** The volume that was asked for. */
  readonly name: string;
  readonly promotion: Promotion;
  readonly store: Store;
  readonly isAuto: boolean;
};

const answerMsMax = 1_500;
const fenceCheckMs = 500;

/**
 * Until the promotion is stored, the volumes on the former node count, and the copy stays whole. An automatic one only
 * goes ahead while that node is down, and doesn't wait for the containers.
 */
export async function promote(
  command: Command,
  name: string,
  { isAuto }: { readonly isAuto: boolean },
): Promise<void> {
  const { context } = command;
  const standbys = await context.schedules.standbys();
  if (!isAuto && (await standbys.takeEarlierPromotion(name)) !== null)
    return command.report({
      kind: 'progress',
      id: `Volume ${name}`,
      status: 'done',
      text: 'Already promoted',
    });
  const { revision, tasks } = await standbys.promoting(name, async (promotion, store) => {
    const promoting = { ...command, name, promotion, store, isAuto };
    const { group, copy } = promotion;
    const message = await secondWriterWarning(context, promotion);
    if (message !== undefined) command.report({ kind: 'warning', code: 'CLUSTER_NODE_DOWN', message });
    const isUp = (): boolean => context.queries.get('node', group.nodeId)?.status === 'ready';
    await awaitFence(promoting);
    if (isAuto || !isUp()) return takeOver(promoting, null);
    const wanted = { ...group, purpose: `promoted on ${copy.node.hostname}`, isStopping: false };
    return holding(command, wanted, {
      work: async (hold) => {
        await stopFor(command, hold, `Volume ${name}`).catch((error: unknown) => {
          // The node may have failed a moment ago.
          if (!isAppError(error, 'CLUSTER_HOLD_LOST') || isUp()) throw error;
          if (message === undefined && !promotion.isFenced && !promotion.hasAllWrites)
            throw stopNotConfirmed(name);
        });
        await awaitFence(promoting);
        return takeOver(promoting, hold);
      },
    });
  });
  const isWanted = ({ serviceId, desired, status }: (typeof tasks)[number]): boolean => {
    const service = context.queries.get('service', serviceId);
    return service?.desired === 'running' && desired !== 'stopped' && status.state !== 'exited';
  };
  if (isAuto) return;
  await warnOfOtherVersion(command, tasks);
  await restarted(command, tasks.filter(isWanted), revision);
  await checkLogins(command, tasks.filter(isWanted));
}

/** Nothing can stop the containers of a silent node without a fence, and only the operator knows if it is off. */
export async function secondWriterWarning(
  { queries, node, clock }: Command['context'],
  { group: { nodeId }, isFenced, hasAllWrites }: Promotion,
): Promise<string | undefined> {
  const from = queries.get('node', nodeId);
  if (from === null || isFenced || hasAllWrites) return undefined;
  // A node that has just failed still counts as ready.
  using late = timeout(clock, answerMsMax);
  const answer =
    from.status === 'ready'
      ? await node(nodeId)
          .call(swarmStatus, {}, late)
          .catch(() => null)
      : null;
  const isUp = answer !== null && queries.get('node', nodeId)?.status === 'ready';
  return isUp ? undefined : silentWriterText(from.hostname);
}

function stopNotConfirmed(name: string): AppError {
  return new AppError({
    code: 'CLUSTER_PROMOTION_REFUSED',
    message: `volume ${name} was not promoted: its node was lost before it had stopped the containers`,
    hint: `wait for that node or switch it off, and try again: flotilla volume promote ${name}`,
  });
}

/** Any service may mount a promoted volume at once, so the former writers must have stopped before. */
async function awaitFence({ context, name, promotion, signal, report }: Promoting): Promise<void> {
  const standbys = await context.schedules.standbys();
  const leftMs = (): number => standbys.plan(name).writesUntilMs - context.clock.nowMs();
  if (leftMs() <= 0) return;
  const details = `${Math.ceil(leftMs() / 1000)} s, until the lost node must have stopped its containers`;
  report({ kind: 'progress', id: `Volume ${name}`, status: 'working', text: 'Waiting', details });
  while (leftMs() > 0) await context.clock.sleep(fenceCheckMs, signal);
  if (context.queries.get('node', promotion.group.nodeId)?.status === 'ready')
    throw new AppError({
      code: 'CLUSTER_PROMOTION_REFUSED',
      message: `volume ${name} was not promoted: its node has returned with the newer data`,
      hint: `flotilla volume inspect ${name}`,
    });
}

async function takeOver(promoting: Promoting, hold: Hold | null): ReturnType<Store> {
  const { context, promotion, store, isAuto, signal, report } = promoting;
  const { volume, group, copy } = promotion;
  const to = context.node(copy.nodeId);
  const own = { id: randomHexId(context.random) };
  const step = { id: volume.id, generation: copy.generation };
  const copied = copy.volumes.filter(
    ({ name, labels }) =>
      promotion.names.includes(name) || group.slots.includes(labels[slotLabel] ?? ''),
  );
  // A restore renews a volume, and its node only renames the one that the record names.
  const present = hold === null ? [] : await volumesOnFormerNode(promoting, copied);
  const left = copied.map(({ name, createdMs, labels }) => ({
    name,
    createdMs: present.find((one) => one.name === name)?.createdMs ?? createdMs,
    slot: labels[slotLabel],
    copyName: copyNameOf(promoting, own, { name, verb: 'former' }),
  }));
  // The promotion ends the copy, which may have the last files of a removed service's anonymous volumes.
  const unused = copy.volumes.filter((one) => !copied.includes(one) && slotLabel in one.labels);
  if (hold === null) await keepAsVolumes(promoting, volume.id, { ...copy, volumes: unused });
  const installed: string[] = [];
  let stored: Awaited<ReturnType<Store>>;
  let isSent = false;
  try {
    for (const { name, labels } of copied) {
      await stage(promoting, to, { kind: 'stage', ...step, name, as: { name, ...own } });
      await install(promoting, own, { node: to, name, labels });
      installed.push(name);
    }
    signal.throwIfAborted();
    isSent = true;
    stored = await store({ left, holdId: hold?.id ?? null, isAuto });
  } catch (error) {
    // If the leader is lost, nobody can be certain that these volumes don't count.
    if (!isSent || isAppError(error, 'CLUSTER_PROMOTION_REFUSED')) await removeVolumes(to, installed);
    throw error;
  }
  // The volumes share their files with the generation, which is no longer a copy. If this fails, the next round tidies.
  await takeStep(to, { kind: 'tidy', id: volume.id }, { signal: never }).catch(() => undefined);
  const details = `on ${to.hostname}, as of ${new Date(copy.timeMs).toISOString()}`;
  for (const { name } of copied)
    report({ kind: 'progress', id: `Volume ${name}`, status: 'done', text: 'Promoted', details });
  const from = context.queries.get('node', group.nodeId);
  const lostMs = (from?.status === 'down' ? from.lastContactMs : undefined) ?? context.clock.nowMs();
  report({
    kind: 'progress',
    id: 'Services',
    status: 'done',
    text: 'Continue',
    details: promotion.hasAllWrites
      ? 'with all writes'
      : lostWritesText({ copiedMs: copy.timeMs, lostMs }),
  });
  if (from !== null) for (const one of left) reportLeft(promoting, from, one);
  return stored;
}

/** Finds nothing if the node doesn't answer: its failure may be the reason for the promotion. */
async function volumesOnFormerNode(
  { context, promotion }: Promoting,
  copied: readonly CopiedVolume[],
): Promise<readonly CopiedVolume[]> {
  using late = timeout(context.clock, answerMsMax);
  const names = copied.map((one) => one.name);
  const step = { kind: 'survey', names, slots: [], isSized: false } as const;
  const found = await takeVolumeStep(context.node(promotion.group.nodeId), step, { signal: late }).catch(
    () => null,
  );
  return found?.volumes ?? [];
}

/**
 * The files of a copy can be gone, as after the restore of an older store. The record then stops naming them:
 * otherwise, every hint would ask for their promotion, and the lost node could never be removed.
 */
async function stage(
  { context, signal }: Command,
  node: Node,
  step: Extract<StandbyStep, { readonly kind: 'stage' }>,
): Promise<void> {
  try {
    await takeStep(node, step, { signal });
  } catch (error) {
    if (isAppError(error, 'ENGINE_STANDBY_MISSING'))
      await context.records.edit((table) => {
        const record = table.get(standbyRecords, step.id);
        if (record === null) return;
        const { copy, ...rest } = record;
        if (copy?.generation !== step.generation) return;
        const volumes = copy.volumes.filter((one) => one.name !== step.name);
        table.put(
          standbyRecords,
          step.id,
          volumes.length === 0 ? rest : { ...rest, copy: { ...copy, volumes } },
        );
      });
    throw error;
  }
}

async function removeVolumes(node: Node, names: readonly string[]): Promise<void> {
  for (const name of names)
    await takeVolumeStep(node, { kind: 'remove', name }, { signal: never }).catch(() => undefined);
}

/** Makes old copies of the volumes of a standby copy, like those that a move leaves. */
export async function keepAsVolumes(command: Command, id: string, copy: StandbyCopy): Promise<void> {
  const { context } = command;
  const node = context.node(copy.nodeId);
  const own = { id: randomHexId(context.random) };
  for (const { name: of, ...original } of copy.volumes) {
    const name = copyNameOf(command, own, { name: storedNameOf(of), verb: 'standby' });
    const labels = { [copyLabels.of]: of };
    const step = {
      kind: 'stage',
      id,
      generation: copy.generation,
      name: of,
      as: { name, ...own },
    } as const;
    await stage(command, node, step);
    await install(command, own, { node, name, labels });
    await context.resources.createVolume({
      name,
      driver: 'local',
      options: {},
      labels,
      nodeId: node.id,
      ownerName: new Owners(context).ofOriginal({ ...original, name: of }),
    });
    context.log.warn('volume.standby-kept', { volume: of, as: name, node: node.hostname });
  }
}
