import {
  type ClusterVolume,
  keptPathAsVolume,
  listClusterVolumes,
  listKeptPaths,
} from '../../../api/app-backups.ts';
import { listStandbyCopies } from '../../../api/standby.ts';
import { isAppError } from '../../../base/app-error.ts';
import { humanSize } from '../../../base/units.ts';
import { matchesVolume } from '../../../docker/volumes/volumes.ts';
import { isOldCopy, isSetAside } from '../../../model/data/data-hold.ts';
import { isPathVolume } from '../../../model/data/path-volume.ts';
import type { CliContext } from '../../context.ts';
import type { Parsed } from '../../define-command.ts';
import { spanText } from '../../print/human.ts';
import { listText, type Row } from '../../print/rows.ts';

const columns = {
  Name: 'VOLUME NAME',
  Application: 'APPLICATION',
  Node: 'NODE',
  Size: 'SIZE',
  LastBackup: 'LAST BACKUP',
  Standby: 'STANDBY COPY',
};

const keptColumns = { Name: 'VOLUME NAME', Node: 'NODE', Size: 'SIZE', Deleted: 'DELETED' };

const unanswered = ['DAEMON_NOT_PERMITTED', 'DAEMON_NODE_OUTDATED'];

/** `volume ls --all-nodes` and `--kept` */
export async function listOnAllNodes(
  context: CliContext,
  filters: Parameters<typeof matchesVolume>[1],
  options: Parsed['options'],
): Promise<void> {
  const isKept = options['kept'] === true;
  const isQuiet = options['quiet'] === true;
  const volumes = await (await context.daemon()).call(listClusterVolumes, {});
  const all = [
    ...volumes,
    ...(isKept ? await keptPaths(context, isQuiet) : isQuiet ? [] : await copiedPaths(context)),
  ];
  const listed = all.filter(
    (one) => matchesVolume(one, filters) && (isKept ? isOldCopy(one) : !isSetAside(one)),
  );
  const rows = listed.map((one) => ({
    ...rowOf(one, context.nowMs()),
    ...(isKept && {
      Deleted:
        one.keptUntilMs === undefined ? 'never' : `in ${spanText(one.keptUntilMs - context.nowMs())}`,
    }),
  }));
  const labels = listed.map((one) => one.labels);
  await context.out.write(
    listText(options, { columns: isKept ? keptColumns : columns, rows, labels, key: 'Name' }),
  );
}

/**
 * Lists the kept paths. Only admins see them, and a leader of version 0.4.0 keeps no record of them. `--quiet` leaves
 * out the directories of removed applications, which are no copies, because scripts pass its names to `volume rm`.
 */
async function keptPaths(context: CliContext, isQuiet: boolean): Promise<ClusterVolume[]> {
  const all = await (await context.daemon()).call(listKeptPaths, {}).catch(noneIfUnanswered);
  return all.filter(({ name, path }) => !isQuiet || name !== path).map(keptPathAsVolume);
}

/** The paths that get standby copies. `--quiet` leaves them out, because scripts pass its names to `volume rm`. */
async function copiedPaths(context: CliContext): Promise<ClusterVolume[]> {
  const all = await (await context.daemon()).call(listStandbyCopies, {}).catch(noneIfUnanswered);
  return all
    .filter((one) => isPathVolume(one.volume))
    .map(({ volume, projectName, from, node, timeMs }) => ({
      name: volume,
      labels: {},
      projectName,
      node: from,
      isInUse: true,
      sizeBytes: null,
      lastBackupMs: null,
      standby: { node, timeMs },
    }));
}

function noneIfUnanswered(error: unknown): never[] {
  if (isAppError(error) && unanswered.includes(error.code)) return [];
  throw error;
}

function rowOf(
  {
    name,
    projectName,
    node,
    sizeBytes,
    lastBackupMs,
    isRestored,
    formerBackupMs,
    standby,
  }: ClusterVolume,
  nowMs: number,
): Row {
  const age = (timeMs: number): string => `${spanText(nowMs - timeMs)} ago`;
  const former = formerBackupMs === undefined ? 'never' : `${age(formerBackupMs)} (of its former files)`;
  return {
    Name: name,
    Application: projectName ?? '-',
    Node: node ?? '-',
    Size: sizeBytes === null ? '-' : humanSize(sizeBytes),
    LastBackup: isPathVolume(name)
      ? '-'
      : lastBackupMs === null
        ? former
        : `${age(lastBackupMs)}${isRestored === true ? ' (restored from it)' : ''}`,
    Standby:
      standby === null
        ? '-'
        : standby.timeMs === null
          ? 'none yet'
          : `${standby.node}, ${age(standby.timeMs)}`,
  };
}
