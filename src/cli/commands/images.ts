import { inspectImage, listImages } from '../../api/images.ts';
import { formatFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { declareRefused } from '../refuse-flags.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { imageColumns, imageRows } from '../print/image-rows.ts';
import { formatRows } from '../print/rows.ts';
import { collectText, readFilters, untilFilter } from '../filters.ts';
import { imageFilters, selectImages, withMatchingNames } from '../../docker/images/filters.ts';

export const imagesCommand: Definition = defineCommand('images', runImages, (command) =>
  declareRefused(command, { tree: 'an image here has one platform: `image inspect` shows it' })
    .description('List images')
    .argument('[repository[:tag]]')
    .option('-a, --all', 'Show all images')
    .option('--digests', 'Show digests')
    .option('-f, --filter <filter>', `Filter output: ${imageFilters.join(', ')}`, collectText)
    .option(...formatFlag)
    .option('--no-trunc', "Don't truncate output")
    .option('-q, --quiet', 'Only show image IDs'),
);

async function runImages({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], imageFilters);
  const client = await context.daemon();
  const images = await client.call(listImages, {});
  const nowMs = context.nowMs();
  const selected = await selectImages(images, filters, {
    find: (name) => client.call(inspectImage, { name }),
    untilMs: untilFilter(filters, nowMs),
  });
  const digestsById = new Map(images.map((one) => [one.id, one.repoDigests]));
  const isTruncated = options['trunc'] !== false;
  // A tag is shown with its digest, which the pattern for the tag doesn't match.
  const rows = withMatchingNames(selected, names, filters).flatMap((one) =>
    imageRows({ ...one, repoDigests: digestsById.get(one.id) ?? [] }, { isTruncated, nowMs }),
  );
  if (options['quiet'] === true)
    return context.out.write([...new Set(rows.map((row) => `${row['ID'] ?? ''}\n`))].join(''));
  const digests = options['digests'] === true ? ['Digest'] : [];
  const shown = ['Repository', 'Tag', ...digests, 'ID', 'CreatedSince', 'Size'];
  context.out.write(formatRows(String(options['format']), { columns: imageColumns, shown, rows }));
}
