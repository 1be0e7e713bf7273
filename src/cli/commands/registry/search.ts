import { searchImages } from '../../../api/image-transfers.ts';
import { shorten } from '../../../base/shorten.ts';
import { formatFlag, wholeNumber } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { collectText, readFilters } from '../../filters.ts';
import { plainLine } from '../../print/plain-text.ts';
import { listText } from '../../print/rows.ts';
import { loginsForPull } from '../../registry-logins.ts';
import { searchFilters, searchMatcher } from '../../../docker/images/filters.ts';

const columns = { Name: 'NAME', Description: 'DESCRIPTION', StarCount: 'STARS', IsOfficial: 'OFFICIAL' };
const descriptionLengthMax = 45;

export const searchCommand: Definition = defineCommand('search', runSearch, (command) =>
  command
    .description('Search Docker Hub, or the registry that the term starts with, for images')
    .argument('<term>')
    .option('-f, --filter <filter>', 'Filter output: stars, is-official', collectText)
    .option(...formatFlag)
    .option('--limit <number>', 'How many results to ask for, from 1 to 100')
    .option('--no-trunc', 'Show whole descriptions'),
);

async function runSearch({ args: [term = ''], options }: Parsed, context: CliContext): Promise<void> {
  const matches = searchMatcher(readFilters(options['filter'], searchFilters));
  const limit = wholeNumber('--limit', options['limit']) ?? undefined;
  const [login] = await loginsForPull([term], context.env);
  const found = await (await context.daemon()).call(searchImages, { body: { term, limit, login } });
  const cut = (text: string): string =>
    options['trunc'] === false ? text : shorten(text, descriptionLengthMax);
  const rows = found.filter(matches).map((one) => ({
    Name: plainLine(one.name),
    Description: cut(plainLine(one.description.replaceAll(/\s+/g, ' '))),
    StarCount: String(one.stars),
    IsOfficial: one.isOfficial ? '[OK]' : '',
  }));
  await context.out.write(listText(options, { columns, rows }));
}
