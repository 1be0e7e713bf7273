import { type ClusterVolume, listClusterVolumes } from '../../../api/app-backups.ts';
import { humanSize } from '../../../base/units.ts';
import { matchesVolume } from '../../../docker/volumes/volumes.ts';
import { isOldCopy, isSetAside } from '../../../model/data/data-hold.ts';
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

/** `volume ls --all-nodes` and `--kept` */
export async function listOnAllNodes(
  context: CliContext,
  filters: Parameters<typeof matchesVolume>[1],
  options: Parsed['options'],
): Promise<void> {
  const all = await (await context.daemon()).call(listClusterVolumes, {});
  const isKept = options['kept'] === true;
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
    LastBackup:
      lastBackupMs === null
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
