import type { backUpVolume, VolumeStep, VolumeStepResult } from '../../api/volume-data.ts';
import { AppError } from '../../base/app-error.ts';
import type { ValueOf } from '../../base/shape.ts';
import { humanSize } from '../../base/units.ts';
import type { DataGroup } from '../../model/data/data-hold.ts';
import { supports } from '../../model/node-version.ts';
import type { VolumeObject } from '../../model/objects.ts';
import { installationOf, tagsOf } from '../../model/data/snapshots.ts';
import { warn } from '../data-steps/backup-steps.ts';
import { checkInput } from '../data-steps/repository.ts';
import type { Node } from '../node.ts';
import { askRestic } from './ask-restic.ts';
import { type Command, holding, locked, lockRepository } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { coveredPaths } from './covered-paths.ts';
import { tidySeries } from '../data-steps/old-snapshots.ts';
import {
  asSaved,
  backingUp,
  checkPause,
  noteBackup,
  type Pausing,
  saveWithPause,
  whileHeld,
} from '../data-steps/pause.ts';
import { noting, type NotingCommand } from '../data-steps/findings.ts';

type Backup = ValueOf<typeof backUpVolume.body.shape>;

/** `volume backup`. Returns the snapshot with its size, as a text. */
export function backUp(command: Command, name: string, wanted: Backup): Promise<string> {
  return locked(command, { operation: 'backup', volumes: [name] }, (own) =>
    save(noting(own), name, wanted),
  );
}

/** The containers only pause once the repository has accepted the password and a lock. */
async function save(command: NotingCommand, name: string, wanted: Backup): Promise<string> {
  const { signal, report } = command;
  using writing = await lockRepository(command, 'writing', wanted.repository);
  const { volume, node } = await openFor(command, name, wanted);
  const isOld = !supports(command.context.queries.get('node', node.id), 'weeklyBackups');
  const { isToCreate: _, isToStop, maxPauseMs, ...given } = isOld ? withFormerSeries(wanted) : wanted;
  const id = `Volume ${name}`;
  const { snapshot = '', sizeBytes } = await holding(
    command,
    {
      ...groupOf(volume, node.id),
      purpose: 'backed up',
      isStopping: false,
      isInPlace: true,
      isOnlyRead: true,
    },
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
    ...command.findings(),
  });
  const { repository, series } = given;
  if (series === undefined) return snapshot + size;
  if (!isMounted(command, volume)) warn(command, `no service mounts volume ${name}`);
  writing[Symbol.dispose]();
  const step = { kind: 'forget', name, repository, series, newestId: snapshot } as const;
  const isRemembering = supports(command.context.queries.get('node', node.id), 'rememberedLosses');
  await tidySeries(command, { ...series, repository }, (openLosses) =>
    askRestic(command, node, isRemembering ? { ...step, openLosses } : step),
  );
  return snapshot + size;
}

/** An older node keeps no weekly backups, and refuses the key that says so. */
function withFormerSeries({ series, ...rest }: Backup): Backup {
  return series === undefined ? rest : { ...rest, series: { name: series.name, keep: series.keep } };
}

/** Makes the snapshot, and ends the hold. */
async function takeSnapshot(
  command: NotingCommand,
  pausing: Pausing,
  step: Extract<VolumeStep, { readonly kind: 'backup' }>,
): Promise<Pick<VolumeStepResult, 'snapshot' | 'sizeBytes'>> {
  const { queries } = command.context;
  const { hold, node, id } = pausing;
  const { name, repository, series } = step;
  if (step.command !== undefined) {
    command.report(backingUp(id, `on ${node.hostname}`));
    const result = await askRestic(command, node, step);
    await hold.release();
    return result;
  }
  if (!supports(queries.get('node', node.id), 'shortPauses'))
    return whileHeld(command, pausing, (limited) => askRestic(limited, node, step));
  const [installation] = queries.all('cluster').map(installationOf);
  const writers = command.holds.hostnameTags(command.holds.volume(name).id);
  const tags = [...tagsOf({ schedule: series?.name, installation }), ...writers];
  const [saved = {}] = await saveWithPause(command, pausing, {
    kind: 'save',
    repository,
    places: [{ kind: 'volume', name }],
    tags,
  });
  return saved;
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

export function groupOf({ id }: VolumeObject, nodeId: string): DataGroup {
  return { nodeId, volumeIds: [id], slots: [], serviceIds: [] };
}

export function checkVolume(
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
