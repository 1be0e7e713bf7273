import type { backUpVolume, restoreVolume } from '../../api/volume-data.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { ValueOf } from '../../base/shape.ts';
import type { DataGroup } from '../../model/data-hold.ts';
import type { VolumeObject } from '../../model/objects.ts';
import { isResticVariable } from '../../model/restic-variables.ts';
import type { Node } from '../node.ts';
import { type Command, holding, install, never, restarted, stopFor } from './command.ts';
import { coveredPaths } from './covered-paths.ts';
import { takeStep } from './steps.ts';

type Backup = ValueOf<typeof backUpVolume.body.shape>;
type Restore = ValueOf<typeof restoreVolume.body.shape>;

/** `volume backup`. The containers only stop once the repository has accepted the password. */
export async function backUp(
  command: Command,
  name: string,
  { isToCreate = false, ...given }: Backup,
): Promise<void> {
  const { signal, report } = command;
  const { volume, node } = await openFor(command, name, { ...given, isToCreate });
  const id = `Volume ${name}`;
  await holding(
    command,
    { ...groupOf(volume, node.id), purpose: 'backed up', isStopping: false },
    {
      work: async (hold) => {
        const tasks = given.command === undefined ? hold.tasks() : [];
        for (const warning of await coveredPaths(node, { name, tasks }, signal)) report(warning);
        const stopped = given.command === undefined ? await stopFor(command, hold, id) : [];
        report({
          kind: 'progress',
          id,
          status: 'working',
          text: 'Backing up',
          details: `on ${node.hostname}`,
        });
        const { snapshot = '' } = await takeStep(node, { kind: 'backup', name, ...given }, { signal });
        report({
          kind: 'progress',
          id,
          status: 'done',
          text: 'Backed up',
          details: `as snapshot ${snapshot}`,
        });
        await restarted(command, stopped, await hold.release());
      },
    },
  );
  const { repository, series } = given;
  if (series === undefined) return;
  await takeStep(node, { kind: 'forget', name, repository, series }, { signal }).catch(
    (error: unknown) => {
      if (!isAppError(error)) throw error;
      throw refusal(
        `the snapshot was made, but the old ones could not be removed: ${error.message}`,
        'see docs/backup.md',
      );
    },
  );
}

/** Checks a backup, and opens its repository on the node that has the volume. */
export async function openFor(
  command: Pick<Command, 'context' | 'holds' | 'signal' | 'nodeOf'>,
  name: string,
  { isToCreate = false, ...given }: Backup,
): Promise<{ readonly volume: VolumeObject; readonly node: Node }> {
  const { context, holds, signal } = command;
  checkInput(given);
  const volume = holds.volume(name);
  checkVolume(command, volume, given);
  if (volume.nodeId === null)
    throw refusal(`no node has files of volume ${name}`, 'start its service first');
  const node = context.node(volume.nodeId);
  await takeStep(node, { kind: 'open', repository: given.repository, isToCreate }, { signal });
  return { volume, node };
}

/** `volume restore`. The containers keep running until the files are complete. */
export async function restore(
  command: Command,
  name: string,
  { node: wanted, from = name, ...given }: Restore,
): Promise<void> {
  const { context, holds, signal, report } = command;
  checkInput(given);
  const isKnown = context.queries
    .all('volume')
    .some((one) => one.name === name && one.desired === 'present');
  if (!isKnown && given.command === undefined) {
    const { id: nodeId } = command.nodeOf(wanted ?? 'self');
    return restoreNew(command, { name, nodeId }, { ...given, from });
  }
  const volume = holds.volume(name);
  checkVolume(command, volume, given);
  const [node, id] = [context.node(nodeFor(command, volume, wanted)), `Volume ${name}`];
  // Nothing starts on a volume that is still empty.
  const isStopping = volume.nodeId === null && given.command === undefined;
  await takeStep(node, { kind: 'open', repository: given.repository, isToCreate: false }, { signal });
  await holding(
    command,
    { ...groupOf(volume, node.id), purpose: 'restored', isStopping },
    {
      work: async (hold) => {
        report({
          kind: 'progress',
          id,
          status: 'working',
          text: 'Restoring',
          details: `on ${node.hostname}`,
        });
        const { snapshot = '' } = await takeStep(
          node,
          { kind: 'restore', name, id: hold.id, from, ...given },
          { signal },
        );
        const stopped = given.command === undefined ? await stopFor(command, hold, id) : [];
        if (given.command === undefined)
          await install(command, hold, { node, name, labels: volume.labels });
        report({
          kind: 'progress',
          id,
          status: 'done',
          text: 'Restored',
          details: `from snapshot ${snapshot}`,
        });
        await restarted(command, stopped, await hold.release());
      },
      cleanUp: async ({ id: holdId }) => {
        await takeStep(node, { kind: 'discard', name, id: holdId }, { signal: never });
      },
    },
  );
}

/** A volume that the cluster doesn't know is created, and removed again if nothing could be restored. */
async function restoreNew(
  command: Command,
  volume: { readonly name: string; readonly nodeId: string },
  given: Restore,
): Promise<void> {
  const { resources } = command.context;
  if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,254}$/.test(volume.name))
    throw refusal(
      `${JSON.stringify(volume.name)} is not a valid volume name`,
      'use letters, digits, "_", "." and "-"',
    );
  await resources.createVolume({ ...volume, driver: 'local', options: {}, labels: {} });
  await restore(command, volume.name, given).catch(async (error: unknown) => {
    // NOTE: this only removes the record, and fails if a service has begun to use it.
    await resources.removeVolume(volume).catch(() => undefined);
    throw error;
  });
}

function groupOf({ id }: VolumeObject, nodeId: string): DataGroup {
  return { nodeId, volumeIds: [id], slots: [], serviceIds: [] };
}

function nodeFor({ holds, nodeOf }: Command, volume: VolumeObject, wanted: string | undefined): string {
  if (volume.nodeId !== null) {
    if (wanted === undefined || nodeOf(wanted).id === volume.nodeId) return volume.nodeId;
    throw refusal(
      `volume ${volume.name} is on ${nodeOf(volume.nodeId).hostname}, not on ${wanted}`,
      `leave out --node, or: flotilla volume move ${volume.name} ${wanted}`,
    );
  }
  const { id } = nodeOf(wanted ?? 'self');
  const possible = holds.nodesFor(volume);
  const node = possible.find((one) => one.id === id) ?? (wanted === undefined ? possible[0] : undefined);
  if (node !== undefined) return node.id;
  throw refusal(
    `${wanted ?? 'no node'} ${wanted === undefined ? 'can' : "can't"} run the services of volume ${volume.name}`,
    'the node has to be ready and active, and to satisfy their constraints',
  );
}

function checkVolume(
  { holds, nodeOf }: Pick<Command, 'holds' | 'nodeOf'>,
  volume: VolumeObject,
  { command }: Pick<Backup, 'command'>,
): void {
  const { name, nodeId, options } = volume;
  if (command === undefined && Object.keys(options).length > 0)
    throw refusal(
      `volume ${name} only mounts ${options['device'] ?? 'a device'}`,
      'back up that storage itself, or use a dump',
    );
  if (holds.hasCopies(volume))
    throw refusal(`each node has its own volume ${name}`, 'run restic on each node');
  const node = nodeId === null ? null : nodeOf(nodeId);
  if (node !== null && node.status !== 'ready')
    throw new AppError({
      code: 'DAEMON_NODE_UNREACHABLE',
      message: `volume ${name} is on ${node.hostname}, which is down`,
      hint: 'start that node, or see "Data on a lost machine" in docs/backup.md',
    });
}

function checkInput({
  repository,
  command,
  container,
}: Pick<Backup, 'repository' | 'command' | 'container'>): void {
  const { RESTIC_REPOSITORY: place = '', RESTIC_PASSWORD: password = '' } = repository;
  const unknown = Object.keys(repository).find((one) => !isResticVariable(one));
  if (unknown !== undefined) throw refusal(`${unknown} is not passed to restic`, 'see docs/backup.md');
  if (place === '') throw refusal('no repository was given', 'set RESTIC_REPOSITORY, or use --repo');
  if (password === '')
    throw refusal(
      'no password was given',
      'set RESTIC_PASSWORD_FILE or RESTIC_PASSWORD, or use --password-file',
    );
  if (!/^(?:local:)?\/|^(?!local:)[a-z0-9]+:/.test(place))
    throw refusal(
      'the path of the repository is not absolute',
      'it is a path on the node with the volume',
    );
  if (command?.trim() === '') throw refusal('the command is empty', 'give a shell command');
  if (container !== undefined && command === undefined)
    throw refusal('a container was given without a command', 'add --dump or --load');
}

function refusal(message: string, hint: string): AppError {
  return new AppError({ code: 'ENGINE_VOLUME_BACKUP', message, hint });
}
