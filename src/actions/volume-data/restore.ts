import type { restoreVolume } from '../../api/volume-data.ts';
import type { ValueOf } from '../../base/shape.ts';
import { changedAccountsOf } from '../../cluster/decide/harms/former-logins.ts';
import { slotLabel } from '../../engine/volume/local-volumes.ts';
import type { DataLock } from '../../manager/data-lock.ts';
import type { Hold } from '../../manager/holds.ts';
import type { Resources } from '../../manager/resources.ts';
import { givenLoadCommand } from '../../model/backups/recipes/recipes.ts';
import type { DataGroup } from '../../model/data/data-hold.ts';
import type { VolumeObject } from '../../model/objects.ts';
import { timeMsIn } from '../../model/data/snapshots.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { warn } from '../data-steps/backup-steps.ts';
import { checkInput } from '../data-steps/repository.ts';
import type { Node } from '../node.ts';
import { askRestic } from './ask-restic.ts';
import { checkVolume, groupOf } from './backup.ts';
import { checkLogins } from '../data-steps/check-logins.ts';
import { checkVersion } from './check-version.ts';
import {
  type Command,
  holding,
  install,
  locked,
  lockRepository,
  never,
  restarted,
  stopFor,
} from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { reviewLosses, warnOfLoss } from '../data-steps/loss-warning.ts';
import { noteRestored } from '../data-steps/pause.ts';
import { takeStep } from '../data-steps/steps.ts';
import { hostnamesInTags, type KeptHostname } from '../../model/data/hostnames.ts';

type Restore = ValueOf<typeof restoreVolume.body.shape>;

/** Where the next files of a volume come from. */
export type VolumeSource = {
  /** Finds what would make `fetch` fail, before anything has changed. */
  readonly open?: (command: Command, node: Node) => Promise<unknown>;
  /** Brings them to the node under this ID, for the step `install`. `backupMs`: they count as backed up then. */
  readonly fetch: (
    command: Command,
    node: Node,
    id: string,
  ) => Promise<{
    readonly text: string;
    readonly backupMs?: number | undefined;
    readonly hostnames?: readonly KeptHostname[];
  }>;
  /** Follows as soon as the volume has the files. */
  readonly close?: () => Promise<void>;
  /** With this command, `fetch` loads a dump into the running container instead. */
  readonly command?: string | undefined;
};

export type Target = {
  readonly name: string;
  /** For a volume that no node has. */
  readonly node?: string | undefined;
  readonly ifNew?: Partial<Parameters<Resources['createVolume']>[0]> & { readonly nodeId: string };
  /** Each node has its own files for the volume, and those on the node of `ifNew` are meant. */
  readonly isPerNode?: boolean;
  /** An anonymous volume has no record in the store. */
  readonly anonymous?: { readonly nodeId: string; readonly labels: VolumeObject['labels'] } | undefined;
};

/** `volume restore` */
export async function restore(
  command: Command,
  name: string,
  { node, from = name, ...given }: Restore,
): Promise<void> {
  checkInput(given);
  if (given.snapshot === undefined) warnOfLoss(command, { kind: 'volume', name: from });
  const fetch: VolumeSource['fetch'] = async (own, to, id) => {
    const { snapshot = '', tags = [] } = await askRestic(own, to, {
      kind: 'restore',
      name,
      id,
      from,
      ...given,
      ...(given.command !== undefined && {
        command: givenLoadCommand(given.command, hasNewPassword(own, name)),
      }),
    });
    const isPart = given.snapshot !== undefined && !snapshot.startsWith(given.snapshot.slice(0, 8));
    return {
      text: `${isPart ? `backup ${given.snapshot}, which has it as ` : ''}snapshot ${snapshot}`,
      backupMs: given.command === undefined && from === name ? timeMsIn(snapshot) : undefined,
      hostnames: hostnamesInTags(from, tags).flatMap((one) =>
        from === name ? one : forUsers(own, name, one),
      ),
    };
  };
  const open = (own: Command, to: Node): Promise<unknown> =>
    askRestic(own, to, { kind: 'open', repository: given.repository, isToCreate: false });
  using _reading = await lockRepository(command, 'reading', given.repository);
  await restoreVolumeFrom(command, { name, node }, { open, fetch, command: given.command });
}

/** Whether the database of a volume has had another password, which its dump may have. */
function hasNewPassword({ context: { queries }, holds }: Command, volume: string): boolean {
  const { id } = holds.volume(volume);
  return queries
    .all('service')
    .some(
      (one) =>
        Object.values(one.refs.volumes).includes(id) &&
        changedAccountsOf(queries.view(), one).length > 0,
    );
}

/** A copy of another volume only gives its host name to the like-named services that mount the copy. */
function forUsers({ context, holds }: Command, volume: string, saved: KeptHostname): KeptHostname[] {
  const { id } = holds.volume(volume);
  return context.queries
    .all('service')
    .filter(({ name, refs }) => name === saved.serviceName && Object.values(refs.volumes).includes(id))
    .map(({ projectName }) => ({ ...saved, projectName }));
}

/** A volume that the cluster doesn't know is created, and removed again if nothing could be restored. */
export async function restoreVolumeFrom(
  command: Command,
  target: Target,
  source: VolumeSource,
): Promise<void> {
  const { queries, resources } = command.context;
  const { name } = target;
  const { stopped, revision } = await locked(
    command,
    { operation: 'download', volumes: [name] },
    async (own, lock) => {
      const isKnown = queries
        .all('volume')
        .some((one) => one.name === name && one.desired === 'present');
      if (isKnown || target.anonymous !== undefined || source.command !== undefined)
        return replace({ ...own, lock }, target, source);
      if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,254}$/.test(name))
        throw backupFailure(
          `${JSON.stringify(name)} is not a valid volume name`,
          'use letters, digits, "_", "." and "-"',
        );
      const volume = { name, nodeId: command.nodeOf(target.node ?? 'self').id, ...target.ifNew };
      await resources.createVolume(volume);
      return replace({ ...own, lock }, { name }, source).catch(async (error: unknown) => {
        // NOTE: this only removes the record, and fails if a service has begun to use it.
        await resources.removeVolume({ name, nodeId: volume.nodeId }).catch(() => undefined);
        throw error;
      });
    },
  );
  await restarted(command, stopped, revision);
  await checkLogins(command, stopped);
}

/** The containers run until the files are complete. One exchange replaces them all, so this needs no record. */
async function replace(
  command: Command & { readonly lock: DataLock },
  target: Target,
  source: VolumeSource,
): Promise<{ readonly stopped: readonly TaskObject[]; readonly revision: number }> {
  const { context, lock, report } = command;
  const { name } = target;
  const { volume, group } = locate(command, target, source);
  const node = context.node(group.nodeId);
  await source.open?.(command, node);
  const event = { kind: 'progress', id: `Volume ${name}` } as const;
  const isDump = source.command !== undefined;
  const beginChange = async (): Promise<void> => {
    await lock.become({ operation: 'restore', group });
    await (await context.schedules.standbys()).markOutdated([name]);
  };
  const work = async (hold: Hold): ReturnType<typeof replace> => {
    report({ ...event, status: 'working', text: 'Restoring', details: `on ${node.hostname}` });
    if (isDump) await beginChange();
    const { text, backupMs, hostnames = [] } = await source.fetch(command, node, hold.id);
    if (!isDump) await checkVersion(command, hold, { name, nodeId: group.nodeId });
    const stopped = isDump ? [] : await stopFor(command, hold, event.id);
    if (!isDump) {
      await beginChange();
      await install(command, hold, { node, name, labels: volume.labels });
      await command.holds.setHostnames(hostnames);
    }
    await hold.fill();
    await source.close?.();
    report({ ...event, status: 'done', text: 'Restored', details: `from ${text}` });
    const revision = await hold.release();
    await noteRestored(command, node, { name, backupMs });
    await reviewLosses(command, [{ kind: 'volume', name }]);
    return { stopped, revision };
  };
  const cleanUp = async ({ id }: Hold): Promise<void> => {
    await takeStep(node, { kind: 'discard', name, id }, { signal: never });
  };
  // Nothing starts on a volume that is still empty.
  const isStopping = volume.nodeId === null && !isDump;
  const held = { ...group, purpose: 'restored', isStopping, isInPlace: true };
  return holding(command, held, { work, cleanUp });
}

function locate(
  command: Command,
  { name, node, anonymous, ifNew, isPerNode = false }: Target,
  source: VolumeSource,
): { readonly volume: Pick<VolumeObject, 'nodeId' | 'labels'>; readonly group: DataGroup } {
  if (anonymous !== undefined) {
    const slot = anonymous.labels[slotLabel] ?? '';
    const group = {
      nodeId: anonymous.nodeId,
      volumeIds: [],
      slots: [slot],
      serviceIds: slot.split('/', 1),
    };
    return { volume: anonymous, group };
  }
  const volume = command.holds.volume(name);
  if (ifNew !== undefined && (isPerNode || command.holds.hasCopies(volume))) {
    warn(
      command,
      `each node has its own volume ${name}, and only that on ${command.nodeOf(ifNew.nodeId).hostname} changes`,
    );
    return { volume, group: groupOf(volume, ifNew.nodeId) };
  }
  checkVolume(command, volume, source);
  return { volume, group: groupOf(volume, nodeFor(command, volume, node)) };
}

function nodeFor({ holds, nodeOf }: Command, volume: VolumeObject, wanted: string | undefined): string {
  if (volume.nodeId !== null) {
    if (wanted === undefined || nodeOf(wanted).id === volume.nodeId) return volume.nodeId;
    throw backupFailure(
      `volume ${volume.name} is on ${nodeOf(volume.nodeId).hostname}, not on ${wanted}`,
      `leave out --node, or: flotilla volume move ${volume.name} ${wanted}`,
    );
  }
  const { id } = nodeOf(wanted ?? 'self');
  const node = holds.nodesFor(volume, id).find((one) => wanted === undefined || one.id === id);
  if (node !== undefined) return node.id;
  throw backupFailure(
    `${wanted ?? 'no node'} ${wanted === undefined ? 'can' : "can't"} run the services of volume ${volume.name}`,
    'the node has to be ready and active, and to satisfy their constraints',
  );
}
