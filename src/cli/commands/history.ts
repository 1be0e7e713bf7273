import { type HistoryEntry, imageHistory } from '../../api/image-transfers.ts';
import { inspectImage } from '../../api/images.ts';
import { shorten } from '../../base/shorten.ts';
import { listedSize } from '../../base/units.ts';
import { formatFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { needPlatform, platformFlag } from '../image-platform.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { spanText } from '../print/human.ts';
import { type Columns, listText, type Row } from '../print/rows.ts';
import { switchValue } from '../switches.ts';

const columns: Columns = {
  ID: 'IMAGE',
  CreatedSince: 'CREATED',
  CreatedAt: 'CREATED AT',
  CreatedBy: 'CREATED BY',
  Size: 'SIZE',
  Comment: 'COMMENT',
};
const shown = ['ID', 'CreatedSince', 'CreatedBy', 'Size', 'Comment'];
const createdByLengthMax = 45;

export const historyCommand: Definition = defineCommand('history', runHistory, (command) =>
  command
    .description('Show the history of an image')
    .argument('<image>')
    .option(...formatFlag)
    .option('-H, --human [bool]', 'Print sizes and dates in human readable format', 'true')
    .option('--no-trunc', "Don't truncate output")
    .option(...platformFlag)
    .option('-q, --quiet', 'Only show image IDs'),
);

async function runHistory({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const name = names[0] ?? '';
  const client = await context.daemon();
  await needPlatform(client, name, options['platform']);
  const { Id: id } = await client.call(inspectImage, { name });
  const entries = await client.call(imageHistory, { name });
  const isTruncated = options['trunc'] !== false;
  const isHuman = switchValue('--human', String(options['human']));
  const rows = entries.map((entry, index) =>
    rowOf(entry, { id: index === 0 ? id : null, isTruncated, isHuman, nowMs: context.nowMs() }),
  );
  context.out.write(listText(options, { columns, shown, rows }));
}

type RowOptions = {
  /** Only the newest step has an image ID. */
  readonly id: string | null;
  readonly isTruncated: boolean;
  readonly isHuman: boolean;
  readonly nowMs: number;
};

function rowOf(entry: HistoryEntry, { id, isTruncated, isHuman, nowMs }: RowOptions): Row {
  const createdBy = entry.createdBy.replace(/\t/g, ' ');
  const createdAt = new Date(entry.createdMs).toISOString().replace('.000Z', 'Z');
  return {
    ID: id === null ? '<missing>' : isTruncated ? id.replace('sha256:', '').slice(0, 12) : id,
    CreatedSince: !isHuman
      ? createdAt
      : entry.createdMs === 0
        ? 'N/A'
        : `${spanText(nowMs - entry.createdMs)} ago`,
    CreatedAt: createdAt,
    CreatedBy: isTruncated ? shorten(createdBy, createdByLengthMax) : createdBy,
    Size: isHuman ? listedSize(entry.sizeBytes) : String(entry.sizeBytes),
    Comment: entry.comment,
  };
}
