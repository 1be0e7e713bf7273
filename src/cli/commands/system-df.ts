import { listContainers } from '../../api/containers.ts';
import { listImages } from '../../api/images.ts';
import { diskUsage } from '../../api/system.ts';
import { humanSize } from '../../base/units.ts';
import type { DiskShare, DiskUsage } from '../../model/disk-usage.ts';
import { formatFlag } from '../compose/options.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { detailsOf, detailsText } from '../print/disk-details.ts';
import { compileTemplate } from '../print/go-template.ts';
import { type Columns, formatRows, type Row } from '../print/rows.ts';

const columns: Columns = {
  Type: 'TYPE',
  TotalCount: 'TOTAL',
  Active: 'ACTIVE',
  Size: 'SIZE',
  Reclaimable: 'RECLAIMABLE',
};

export const systemDfCommand: Definition = defineCommand('system df', runSystemDf, (command) =>
  command
    .description('Show disk usage')
    .option(...formatFlag)
    .option('-v, --verbose', 'Show detailed information on space usage'),
);

async function runSystemDf({ options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const format = String(options['format']);
  if (options['verbose'] === true)
    return context.out.write(await verboseText(client, { format, nowMs: context.nowMs() }));
  const usage = await client.call(diskUsage, {});
  const { images, containers, volumes, buildCache } = usage;
  const rows = [
    rowOf('Images', images),
    rowOf('Containers', containers),
    rowOf('Local Volumes', volumes),
    rowOf('Build Cache', buildCache),
    // Programs that give a format expect Docker's four rows.
    ...(['', 'table'].includes(format) ? furtherRows(usage) : []),
  ];
  context.out.write(formatRows(format, { columns, rows }));
}

/** The rows that Docker lacks. Empty ones are left out. */
function furtherRows({ ownDirs, cachedCopies }: DiskUsage): Row[] {
  return Object.entries({ 'Application Files': ownDirs, 'Cached Copies': cachedCopies }).flatMap(
    ([type, share]) => (share === undefined || share.totalCount === 0 ? [] : [rowOf(type, share)]),
  );
}

function rowOf(type: string, { totalCount, activeCount, sizeBytes, reclaimableBytes }: DiskShare): Row {
  const percent = sizeBytes === 0 ? '' : ` (${Math.floor((reclaimableBytes / sizeBytes) * 100)}%)`;
  return {
    Type: type,
    TotalCount: String(totalCount),
    Active: String(activeCount),
    Size: humanSize(sizeBytes),
    Reclaimable: `${humanSize(reclaimableBytes)}${percent}`,
  };
}

/** With a template, it gets all four lists at once, like Docker's: `{{range .Images}}…{{end}}`. */
async function verboseText(
  client: ApiClient,
  { format, nowMs }: { readonly format: string; readonly nowMs: number },
): Promise<string> {
  const print = ['', 'table', 'json'].includes(format) ? null : compileTemplate(format);
  const [usage, images, containers] = await Promise.all([
    client.call(diskUsage, {}),
    client.call(listImages, {}),
    client.call(listContainers, { all: true }),
  ]);
  const parts = { usage, images, containers, nowMs };
  if (format === 'json') return `${JSON.stringify(detailsOf(parts, false))}\n`;
  if (print !== null) return `${print(detailsOf(parts, false))}\n`;
  return [
    detailsText(detailsOf(parts, true), usage.buildCache.sizeBytes),
    ...furtherRows(usage).map(
      (row) =>
        `${String(row['Type']).replace(/ \w/, (start) => start.toLowerCase())} usage: ${row['Size']}\n`,
    ),
  ].join('\n');
}
