import type {
  backUpVolume,
  restoreVolume,
  VolumeStep,
  VolumeStepResult,
} from '../../api/volume-data.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { ValueOf } from '../../base/shape.ts';
import { humanSize } from '../../base/units.ts';
import type { DataGroup } from '../../model/data/data-hold.ts';
import { isOfEarlierRelease } from '../../model/node-version.ts';
import type { VolumeObject } from '../../model/objects.ts';
import { isLocalRepository, isResticVariable } from '../../model/data/restic-variables.ts';
import { installationOf, tagsOf, timeMsIn } from '../../model/data/snapshots.ts';
import type { Node } from '../node.ts';
import { askRestic } from './ask-restic.ts';
import { type Command, holding, install, never, restarted, stopFor } from './command.ts';
import { backupFailure } from './container-command.ts';
import { coveredPaths } from './covered-paths.ts';
import { warnOfLoss } from './loss-warning.ts';
import { asSaved, noteBackup, noteRestored, type Pausing, saveWithPause, whileHeld } from './pause.ts';
import { takeStep } from './steps.ts';

type Backup = ValueOf<typeof backUpVolume.body.shape>;
type Restore = ValueOf<typeof restoreVolume.body.shape>;

const pauseMsMax = 24 * 60 * 60_000;

/** `volume backup`. The containers only pause once the repository has accepted the password and a lock. */
export async function backUp(command: Command, name: string, wanted: Backup): Promise<void> {
  const { signal, report } = command;
  const { isToCreate: _, isToStop, maxPauseMs, ...given } = wanted;
  const { volume, node } = await openFor(command, name, wanted);
  const id = `Volume ${name}`;
  const { snapshot = '', sizeBytes } = await holding(
    command,
    { ...groupOf(volume, node.id), purpose: 'backed up', isStopping: false, isInPlace: true },
    {
      work: async (hold) => {
        const tasks = given.command === undefined ? hold.tasks() : [];
        for (const warning of await coveredPaths(node, { name, tasks }, signal)) report(warning);
        return takeSnapshot(
          command,
          { hold, node, id, isToStop, maxPauseMs },
          { kind: 'backup', name, ...given },
        );
      },
    },
  );
  const size = sizeBytes === undefined ? '' : ` (${humanSize(sizeBytes)})`;
  report({
    kind: 'progress',
    id,
    status: 'done',
    text: 'Backed up',
    details: `as snapshot ${snapshot}${size}`,
  });
  await noteBackup(command, `volume/${name}`, await asSaved(command, node, name), {
    isDump: given.command !== undefined,
  });
  const { repository, series } = given;
  if (series === undefined) return;
  if (!isMounted(command, volume))
    report({
      kind: 'warning',
      code: 'ENGINE_VOLUME_BACKUP',
      message: `no service mounts volume ${name}`,
    });
  const { losses } = await askRestic(command, node, {
    kind: 'forget',
    name,
    repository,
    series,
    newestId: snapshot,
  }).catch((error: unknown) => {
    if (!isAppError(error)) throw error;
    throw backupFailure(
      `the snapshot was made, but the old ones could not be removed: ${error.message}`,
      'see docs/backup.md',
    );
  });
  // A node before 0.4.0 doesn't look for losses.
  if (losses !== undefined)
    await (await command.context.schedules.backups()).noteLosses(series.name, losses);
}

/** Makes the snapshot, and ends the hold. */
async function takeSnapshot(
  command: Command,
  pausing: Pausing,
  step: Extract<VolumeStep, { readonly kind: 'backup' }>,
): Promise<Pick<VolumeStepResult, 'snapshot' | 'sizeBytes'>> {
  const {
    context: { queries },
    report,
  } = command;
  const { hold, node, id } = pausing;
  const { name, repository, series } = step;
  if (step.command !== undefined) {
    report({
      kind: 'progress',
      id,
      status: 'working',
      text: 'Backing up',
      details: `on ${node.hostname}`,
    });
    const result = await askRestic(command, node, step);
    await hold.release();
    return result;
  }
  if (isOfEarlierRelease(queries.get('node', node.id)))
    return whileHeld(command, pausing, (limited) => askRestic(limited, node, step));
  const [installation] = queries.all('cluster').map(installationOf);
  const tags = tagsOf({ schedule: series?.name, installation });
  const [saved = {}] = await saveWithPause(command, pausing, {
    kind: 'save',
    repository,
    places: [{ kind: 'volume', name }],
    tags,
  });
  return saved;
}

export function checkPause({ maxPauseMs }: Pick<Backup, 'maxPauseMs'>): void {
  if (maxPauseMs !== undefined && !(maxPauseMs >= 1_000 && maxPauseMs <= pauseMsMax))
    throw backupFailure('the longest pause must be between 1s and 24h', 'for example: --max-pause 10m');
}

function isMounted({ context }: Command, { id }: VolumeObject): boolean {
  return context.queries
    .all('service')
    .some(({ desired, refs }) => desired !== 'removed' && Object.values(refs.volumes).includes(id));
}

/** Checks a backup, and opens its repository on the node that has the volume. */
export async function openFor(
  command: Command,
  name: string,
  { isToCreate = false, maxPauseMs, ...given }: Backup,
): Promise<{ readonly volume: VolumeObject; readonly node: Node }> {
  const { context, holds } = command;
  checkInput(given);
  if (maxPauseMs !== undefined && given.command !== undefined)
    throw backupFailure(
      'a dump stops no container, so it has no pause to limit',
      'leave out --max-pause',
    );
  if (given.isToStop === true && given.command !== undefined)
    throw backupFailure('a dump needs a running container', 'leave out --stop');
  checkPause({ maxPauseMs });
  const volume = holds.volume(name);
  checkVolume(command, volume, given);
  if (volume.nodeId === null)
    throw backupFailure(`no node has files of volume ${name}`, 'start its service first');
  const node = context.node(volume.nodeId);
  await askRestic(command, node, {
    kind: 'open',
    repository: given.repository,
    isToCreate,
    isToWrite: true,
  });
  return { volume, node };
}

/** `volume restore`. The containers keep running until the files are complete. */
export async function restore(
  command: Command,
  name: string,
  { node: wanted, from = name, ...given }: Restore,
): Promise<void> {
  const { context, holds, report } = command;
  checkInput(given);
  if (given.snapshot === undefined) warnOfLoss(command, { kind: 'volume', name: from });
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
  await askRestic(command, node, { kind: 'open', repository: given.repository, isToCreate: false });
  await holding(
    command,
    { ...groupOf(volume, node.id), purpose: 'restored', isStopping, isInPlace: true },
    {
      work: async (hold) => {
        report({
          kind: 'progress',
          id,
          status: 'working',
          text: 'Restoring',
          details: `on ${node.hostname}`,
        });
        const standbys = await context.schedules.standbys();
        const isDump = given.command !== undefined;
        const fetch = (): Promise<VolumeStepResult> =>
          askRestic(command, node, { kind: 'restore', name, id: hold.id, from, ...given });
        const { snapshot = '' } = await (isDump ? standbys.restoring([name], fetch) : fetch());
        const stopped = isDump ? [] : await stopFor(command, hold, id);
        if (!isDump)
          await standbys.restoring([name], () =>
            install(command, hold, { node, name, labels: volume.labels }),
          );
        await hold.fill();
        report({
          kind: 'progress',
          id,
          status: 'done',
          text: 'Restored',
          details: `from snapshot ${snapshot}`,
        });
        const revision = await hold.release();
        if (!isDump && from === name)
          await noteRestored(command, node, { name, backupMs: timeMsIn(snapshot) });
        await restarted(command, stopped, revision);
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
    throw backupFailure(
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
    throw backupFailure(
      `volume ${volume.name} is on ${nodeOf(volume.nodeId).hostname}, not on ${wanted}`,
      `leave out --node, or: flotilla volume move ${volume.name} ${wanted}`,
    );
  }
  const { id } = nodeOf(wanted ?? 'self');
  const possible = holds.nodesFor(volume);
  const node = possible.find((one) => one.id === id) ?? (wanted === undefined ? possible[0] : undefined);
  if (node !== undefined) return node.id;
  throw backupFailure(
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
    throw backupFailure(
      `volume ${name} only mounts ${options['device'] ?? 'a device'}`,
      'back up that storage itself, or use a dump',
    );
  if (holds.hasCopies(volume))
    throw backupFailure(`each node has its own volume ${name}`, 'run restic on each node');
  const node = nodeId === null ? null : nodeOf(nodeId);
  if (node !== null && node.status !== 'ready')
    throw new AppError({
      code: 'DAEMON_NODE_UNREACHABLE',
      message: `volume ${name} is on ${node.hostname}, which is down`,
      hint: 'start that node, or see "Data on a lost machine" in docs/recovery.md',
    });
}

export function checkInput({
  repository,
  command,
  container,
}: Pick<Backup, 'repository' | 'command' | 'container'>): void {
  const { RESTIC_REPOSITORY: place = '', RESTIC_PASSWORD: password = '' } = repository;
  const unknown = Object.keys(repository).find((one) => !isResticVariable(one));
  if (unknown !== undefined)
    throw backupFailure(`${unknown} is not passed to restic`, 'see docs/backup.md');
  if (place === '')
    throw backupFailure('no repository was given', 'set RESTIC_REPOSITORY, or use --repo');
  if (password === '')
    throw backupFailure(
      'no password was given',
      'set RESTIC_PASSWORD_FILE or RESTIC_PASSWORD, or use --password-file',
    );
  if (!isLocalRepository(place) && !/^(?!local:)[a-z0-9]+:/.test(place))
    throw backupFailure(
      'the path of the repository is not absolute',
      'it is a path on the node with the volume',
    );
  if (command?.trim() === '') throw backupFailure('the command is empty', 'give a shell command');
  if (container !== undefined && command === undefined)
    throw backupFailure('a container was given without a command', 'add --dump or --load');
}
