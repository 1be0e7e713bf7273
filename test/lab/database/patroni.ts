import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { print } from '../demo-print.ts';
import { exampleFiles } from '../patroni/shop.ts';
import { home, type Shop } from './shop.ts';

const page = readFileSync(join(home, 'examples/patroni/moving.md'), 'utf8');

/** Follows examples/patroni/moving.md: it goes back after the import, and then moves for good. */
export async function moveToPatroni(shop: Shop): Promise<void> {
  await follow(shop, 'Prepare');
  const former = await shop.type('cat compose.yaml');
  shop.write({ ...exampleFiles(), 'compose.yaml': withPatroni(former) });
  await follow(shop, 'Move the rows');

  shop.write({ 'compose.yaml': former });
  await follow(shop, 'Go back');
  await follow(shop, 'Open the site');
  await shop.requireAllOrders('the way back from Patroni');

  shop.write({ 'compose.yaml': withPatroni(former) });
  await follow(shop, 'Move the rows');
  await follow(shop, 'Open the site');
  await shop.site.untilWhole();
  await shop.requireAllOrders('the move to Patroni');

  const ids = shop.visitor.ids();
  await follow(shop, 'Prove the backup');
  await requireInBackup(shop, ids);
  await shop.type('flotilla deploy');
  await shop.requireAllOrders('a deployment after the move');
  await shop.untilNoProblem();
}

/** Types the commands below a heading of the page. */
async function follow(shop: Shop, heading: string): Promise<void> {
  const section = page.split(/^## /m).find((one) => one.startsWith(`${heading}\n`));
  assert.ok(section, `the page has no section "${heading}"`);
  for (const [, line] of section.matchAll(/^ {4}\$ (.*)/gm)) await shop.type(line);
}

/** Adds the lines of the page to a compose file. */
function withPatroni(text: string): string {
  const added = parse(/^```yaml\n([^`]*)/m.exec(page)?.[1] ?? '');
  const file = parse(text);
  Object.assign(file.services.web, added.services.web);
  return stringify({ ...added, ...file });
}

/** The page's check has loaded a dump of Patroni. This looks for each of these rows in the last one. */
async function requireInBackup(shop: Shop, ids: readonly string[]): Promise<void> {
  const tags = [1, 2, 3].map((slot) => `--tag volume=shop_pg-${slot}`).join(' ');
  const dump = await shop.type(
    `RESTIC_PASSWORD=lab restic -r ../backups --no-lock dump ${tags} latest /dump`,
  );
  const stored = new Set(dump.split('\n'));
  const { length } = ids.filter((id) => !stored.has(id));
  assert.equal(length, 0, `the backup lacks ${length} of ${ids.length} confirmed rows`);
  print(`ok the scheduled backup of Patroni has all ${ids.length} rows`);
}
