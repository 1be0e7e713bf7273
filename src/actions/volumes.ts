import {
  createVolume,
  inspectedVolume,
  inspectVolume,
  listVolumes,
  pruneVolumes,
  removeVolume,
} from '../api/volumes.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { randomHexId } from '../base/ids.ts';
import { waitUntil } from '../base/wait-until.ts';
import type { Engine } from '../engine/engine.ts';
import { isPathVolume } from '../model/data/path-volume.ts';
import { ownDataLabels } from '../model/data/own-data.ts';
import { hasLabel } from '../model/has-label.ts';
import { anonymousLabel, slotLabel } from '../engine/volume/local-volumes.ts';
import type { Queries } from '../manager/queries.ts';
import type { VolumeInfo } from '../model/container.ts';
import { awaitsRestore, copyLabels, setAsideText } from '../model/data/data-hold.ts';
import { type NodeVolume, sharedLabel } from '../model/data/data-record.ts';
import type { VolumeObject } from '../model/objects.ts';
import { treeSizes } from '../os/tree-size.ts';
import { volumeLabelsOf } from '../model/services/names.ts';
import { type Action, action, managerAction } from './action.ts';
import type { Caller } from './caller.ts';
import type { Context, ManagerContext } from './context.ts';
import { pruneEvent } from './events/prune-event.ts';
import { notFound } from './not-found.ts';
import { inspectStandby, standbyStatusOf } from './standby/statuses.ts';
import { ownershipOfNew } from './access/owners.ts';
import { inUseHint } from '../cluster/decide/members/member-volumes.ts';
import { isKeptVolume, ownerOfAnonymous } from '../cluster/decide/locations/kept-volumes.ts';
import { isToSetAside } from '../cluster/decide/locations/set-aside.ts';
import { hasUsers } from '../cluster/decide/users.ts';
import { nodesWithVolume } from '../cluster/decide/locations/run-node.ts';

export const volumeActions: readonly Action[] = [
  action(listVolumes, async (context) =>
    (await context.engine.volumes.list()).map((one) => ({
      ...one,
      projectName: recordOf(context.queries, one.name)?.projectName ?? null,
      isInUse: isNeeded(context, one),
      ...(isNeeded(context, one) && !isInUse(context, one.name) ? { isKept: true } : {}),
    })),
  ),
  action(inspectVolume, async (context, { name }, { warn }) => {
    warnIfElsewhere(context, name, warn);
    const standby = standbyStatusOf(context, name);
    if (standby === null) return inspectedVolume(await findVolume(context.engine, name));
    const Standby = inspectStandby(standby, context.clock.nowMs());
    if (isPathVolume(name)) {
      const path = { name, mountpoint: name, labels: {}, options: {}, createdMs: 0 };
      return { ...inspectedVolume(path), CreatedAt: '', Standby };
    }
    // The age of the copy matters most when the node with the volume is down.
    const record = recordOf(context.queries, name);
    const volume =
      record === undefined
        ? await findVolume(context.engine, name)
        : ((await context.engine.volumes.get(name)) ?? { ...record, mountpoint: '' });
    return { ...inspectedVolume(volume), Standby };
  }),
  managerAction(createVolume, async (context, { body }, { warn, user }) => {
    const {
      engine: { volumes },
      resources,
      random,
      nodeId,
    } = context;
    const { name = randomHexId(random), driver = 'local', owner } = body;
    const labels = { ...body.labels, ...(owner && volumeLabelsOf(owner.projectName, owner.key)) };
    // Without options, any volume of this name will do.
    const given = body.options ?? {};
    const options = Object.keys(given).length > 0 ? given : ((await volumes.get(name))?.options ?? {});
    if (labels[sharedLabel] === 'true' && options['device'] === undefined)
      throw new AppError({
        code: 'CLUSTER_KEY_REFUSED',
        message: `volume ${name} can't be shared: each node would have its own files`,
        hint: 'name the shared storage: --opt type=none --opt o=bind --opt device=PATH',
      });
    warnIfElsewhere(context, name, warn);
    const isAnonymous = body.name === undefined;
    const made = await volumes.create({
      name,
      driver,
      options,
      labels: isAnonymous ? { ...labels, [anonymousLabel]: '' } : labels,
    });
    // Volumes on this node that are missing in the store, for example after it was lost, become available
    // to applications again.
    await resources.createVolume({
      name,
      driver: 'local',
      options: made.options,
      labels: made.labels,
      owner,
      nodeId,
      ...ownershipOfNew(context, name, { user }),
    });
    return { name };
  }),
  managerAction(removeVolume, async (context, { name, renew }, { warn }) => {
    const { volumes } = context.engine;
    if (renew === true) {
      await renewVolume(context, name, warn);
      return {};
    }
    if (awaitsRestore(recordOf(context.queries, name))) {
      await context.resources.removeVolume({ name, nodeId: context.nodeId });
      return {};
    }
    // NOTE: a crash may have left only the record.
    if (recordOf(context.queries, name) === undefined)
      refuseAnonymousData(context, await findVolume(context.engine, name));
    // The user means the volume that `ls` shows, and may not know of the other one.
    const elsewhere = nodeOfData(context, name);
    if (elsewhere !== null && !isInUse(context, name) && (await volumes.get(name)) !== null) {
      await volumes.remove(name);
      warn(
        `DAEMON_VOLUME_ELSEWHERE: removed volume ${name} on this node. Its data on ${elsewhere} is kept: ` +
          'run this again to delete that, too',
      );
      return {};
    }
    const record = recordOf(context.queries, name);
    if (
      record === undefined ||
      volumes.usersOf(name).length > 0 ||
      !isToSetAside(context.queries.view(), record)
    )
      await remove(context, name);
    else await setAside(context, record, warn);
    return {};
  }),
  managerAction(pruneVolumes, async (context, { body }) => {
    const { volumes } = context.engine;
    const { areAll = false, labels = [], withoutLabels = [] } = body;
    const wanted = (await volumes.list()).filter((one) => {
      const has = (label: string): boolean => hasLabel(one.labels, label);
      if (isNeeded(context, one) || (!areAll && !has(anonymousLabel))) return false;
      return labels.every(has) && !withoutLabels.some(has);
    });
    const sizes = await treeSizes(wanted.map((one) => one.mountpoint));
    const removed: VolumeInfo[] = [];
    for (const one of wanted) {
      // Measuring the sizes takes time.
      if (isNeeded(context, one)) continue;
      try {
        await (isElsewhere(context, one.name) ? volumes.remove(one.name) : remove(context, one.name));
        removed.push(one);
      } catch (error) {
        // A container or a service has started to use it.
        if (!isAppError(error, 'ENGINE_VOLUME_IN_USE') && !isAppError(error, 'CLUSTER_VOLUME_IN_USE'))
          throw error;
      }
    }
    const reclaimedBytes = removed.reduce((sum, one) => sum + (sizes.get(one.mountpoint) ?? 0), 0);
    context.eventLog.add(pruneEvent('volume', context.clock.nowMs(), reclaimedBytes));
    return { removed: removed.map((one) => one.name), reclaimedBytes };
  }),
];

function recordOf(queries: Queries, name: string): VolumeObject | undefined {
  const named = queries.all('volume').filter((one) => one.name === name);
  return named.find((one) => one.desired === 'present') ?? named[0];
}

function isInUse({ engine, queries }: Context, name: string): boolean {
  const record = recordOf(queries, name);
  return (
    engine.volumes.usersOf(name).length > 0 ||
    (record !== undefined && hasUsers(queries.view(), 'volumes', record.id))
  );
}

/** Neither `prune` nor a script that removes all dangling volumes gets such a volume. */
export function isNeeded(context: Context, volume: VolumeInfo): boolean {
  // A node saves the data of a removed container before the store has a record of it.
  if (ownDataLabels.path in volume.labels && copyLabels.of in volume.labels) return true;
  return (
    isInUse(context, volume.name) || isKeptVolume(context.queries.view(), onThisNode(context, volume))
  );
}

function onThisNode({ nodeId }: Context, { name, labels }: VolumeInfo): NodeVolume {
  return { nodeId, name, slot: labels[slotLabel] };
}

/** Like a named volume, an anonymous one is in use while its service is scaled to 0. */
function refuseAnonymousData(context: Context, volume: VolumeInfo): void {
  if (context.engine.volumes.usersOf(volume.name).length > 0) return;
  const owner = ownerOfAnonymous(context.queries.view(), onThisNode(context, volume));
  if (owner === null) return;
  throw new AppError({
    code: 'CLUSTER_VOLUME_IN_USE',
    message: `volume ${volume.name} has data of service ${owner}, whose next container gets it`,
    hint:
      `if that data is not needed, first run: flotilla node ` +
      `update --forget-data ${owner} ${context.facts.hostname}`,
  });
}

async function remove(
  { engine: { volumes }, queries, resources, nodeId }: ManagerContext,
  name: string,
): Promise<void> {
  const users = volumes.usersOf(name);
  if (users.length > 0)
    throw new AppError({
      code: 'ENGINE_VOLUME_IN_USE',
      message: `remove ${name}: volume is in use by ${users.join(', ')}`,
      hint: inUseHint(queries.view(), name),
    });
  await resources.removeVolume({ name, nodeId });
  await volumes.remove(name);
}

async function renewVolume(context: ManagerContext, name: string, warn: Caller['warn']): Promise<void> {
  const { queries, resources } = context;
  const before = new Set(queries.all('volume').map((one) => one.id));
  await resources.removeVolume({ name, nodeId: '', isRenewed: true });
  for (const kept of queries.all('volume'))
    if (!before.has(kept.id) && copyLabels.removedId in kept.labels)
      warn(
        `CLUSTER_VOLUME_KEPT: ${queries.get('node', kept.nodeId ?? '')?.hostname} keeps the former files ` +
          `for a week, as volume ${kept.name}`,
      );
}

const setAsideMsMax = 30_000;

/** The agent of the volume's node renames the files, and its report then removes the record. */
async function setAside(
  context: ManagerContext,
  { id, name, nodeId }: VolumeObject,
  warn: Caller['warn'],
): Promise<void> {
  const { queries, resources, store, clock } = context;
  // No node removes the files by itself.
  await resources.removeVolume({ name, nodeId: '' });
  const isOver = (): boolean =>
    queries.get('volume', id) === null || queries.get('node', nodeId ?? '')?.status !== 'ready';
  await waitUntil(isOver, store.onCommit.bind(store), { clock, msMax: setAsideMsMax });
  for (const kept of queries.all('volume'))
    if (kept.labels[copyLabels.removedId] === id) warn(`CLUSTER_VOLUME_KEPT: ${setAsideText(kept)}`);
}

/** Whether this node only has an outdated copy: the application's data is on another one. */
function isElsewhere({ queries, nodeId }: Context, name: string): boolean {
  return (recordOf(queries, name)?.nodeId ?? nodeId) !== nodeId;
}

/** The names of the other nodes that have the data of this volume; null if there are none. */
function nodeOfData({ engine, queries, nodeId }: Context, name: string): string | null {
  const record = recordOf(queries, name);
  if (record?.desired !== 'present' || record.nodeId === null || record.nodeId === nodeId) return null;
  // Each replica of a global service has its own.
  if (record.options['device'] !== undefined || engine.volumes.usersOf(name).length > 0) return null;
  const others = nodesWithVolume(queries.view(), record).filter((id) => id !== nodeId);
  return [...new Set(others)].map((id) => queries.get('node', id)?.hostname ?? id).join(' and ');
}

/** A volume of the same name here looks like the data. */
function warnIfElsewhere(context: Context, name: string, warn: Caller['warn']): void {
  const hostname = nodeOfData(context, name);
  if (hostname !== null)
    warn(`DAEMON_VOLUME_ELSEWHERE: the data of volume ${name} is on ${hostname}, not on this node`);
}

/** Errors: DAEMON_VOLUME_NOT_FOUND. */
export async function findVolume(engine: Engine, name: string): Promise<VolumeInfo> {
  const volume = await engine.volumes.get(name);
  if (volume !== null) return volume;
  throw notFound('volume', name);
}
