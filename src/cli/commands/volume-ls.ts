import { type ListedVolume, listVolumes } from '../../api/volumes.ts';
import { isSetAside } from '../../model/data/data-hold.ts';
import { formatFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { declareRefused } from '../refuse-flags.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { type Columns, labelsText, listText, type Row } from '../print/rows.ts';
import { collectText, readFilters } from '../filters.ts';
import { matchesVolume, volumeFilters } from '../../docker/volumes/volumes.ts';

const columns: Columns = {
  Name: 'VOLUME NAME',
  Driver: 'DRIVER',
  Scope: 'SCOPE',
  Mountpoint: 'MOUNTPOINT',
  Labels: 'LABELS',
};

export const volumeLsCommand: Definition = defineCommand('volume ls', runVolumeLs, (command) =>
  declareRefused(command, { cluster: 'there are no CSI volumes: remove the flag' })
    .description('List volumes')
    .option('--all-nodes', 'List the volumes of all nodes, with size, last backup and standby copy')
    .option('-f, --filter <filter>', `Filter output: ${volumeFilters.join(', ')}`, collectText)
    .option(...formatFlag)
    .option('--kept', 'List the files that removals, restores, moves and promotions have kept')
    .option('-q, --quiet', 'Only display volume names'),
);

/** `volume ls --kept` under a name that follows the link of a checkout. */
export const volumeKeptCommand: Definition = defineCommand(
  'volume kept',
  ({ args, options }, context) => runVolumeLs({ args, options: { ...options, kept: true } }, context),
  (command) =>
    command
      .description('List the files that removals, restores, moves and promotions have kept')
      .option(...formatFlag)
      .option('-q, --quiet', 'Only display volume names'),
);

async function runVolumeLs({ options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], volumeFilters);
  if (context.err.isTty || options['kept'] === true)
    await (await import('../application/server.ts')).noteIgnoredLink(context);
  if (options['allNodes'] === true || options['kept'] === true)
    return (await import('./backups/cluster-volumes.ts')).listOnAllNodes(context, filters, options);
  const client = await context.daemon();
  const found = (await client.call(listVolumes, {})).filter(
    (one) => !isSetAside(one) && matchesVolume(one, filters),
  );
  context.out.write(volumesText(found, options));
}

/** `options`: `--format` and `--quiet`. */
export function volumesText(
  volumes: readonly ListedVolume[],
  options: Readonly<Record<string, unknown>>,
): string {
  const listed = volumes.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const rows = listed.map(rowOf);
  const labels = listed.map((one) => one.labels);
  return listText(options, { columns, shown: ['Driver', 'Name'], rows, labels, key: 'Name' });
}

function rowOf(one: ListedVolume): Row {
  return {
    Name: one.name,
    Driver: 'local',
    Scope: 'local',
    Mountpoint: one.mountpoint,
    Labels: labelsText(one.labels),
  };
}
