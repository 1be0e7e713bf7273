import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, parseDocument } from 'yaml';
import { type Lab, openLab } from '../../lab/lab.ts';
import { untilStatus } from '../../lab/standby-lab.ts';
import { hasMicromamba } from '../programs.ts';
import { followText, readPage } from './follow-page.ts';
import { type Outside, startOutside } from './outside.ts';

const timeout = 600_000;

/** The part of a page from one heading to another. Without them, it begins at the top, or runs to the end. */
function partOf(name: string, { from, to }: { from?: string; to?: string } = {}): string {
  const page = readPage(`docs/guide/${name}.md`);
  const indexOf = (title: string): number => {
    expect(page).toContain(`# ${title}`);
    return page.indexOf(`# ${title}`);
  };
  return page.slice(from === undefined ? 0 : indexOf(from), to === undefined ? undefined : indexOf(to));
}

/** Gives the tests of a suite these servers and a laptop. The first server runs the shop of the tutorial. */
function useShop(servers: number) {
  let lab: Lab;
  let outside: Outside;
  const follow = (page: string): Promise<string> =>
    followText(outside.adapt(`\n\n    laptop$ cd ~/shop\n\n${page}`), lab);
  beforeAll(async () => {
    lab = await openLab({ nodes: servers + 1, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
    outside = await startOutside(lab);
    for (const name of ['shop', 'blog']) await outside.gitea.repository(name);
    await followText(outside.adapt(partOf('tutorial', { from: '2. ', to: 'Push a change' })), lab);
  }, timeout);
  afterAll(() => Promise.all([outside?.close(), lab?.close()]), 60_000);

  /** Does what a page asks of its reader: adds the keys of its YAML block to the shop's compose file. */
  function addKeysOf(page: string): void {
    const file = join(lab.machines[servers].dir, 'shop/compose.yaml');
    const document = parseDocument(readFileSync(file, 'utf8'));
    for (const [section, entries] of Object.entries(parse(/```yaml\n([^`]+)/.exec(page)[1])))
      for (const [name, value] of Object.entries(entries)) document.setIn([section, name], value);
    writeFileSync(file, document.toString());
  }

  /** Orders and uploads are there, as a visitor sees them through this node. */
  async function expectDataOn(index: number): Promise<void> {
    const visit = `laptop$ curl --resolve shop.test:443:${lab.machines[index].address} https://shop.test`;
    await follow(
      `\n\n    ${visit}/orders\n    teapot: shipped\n    ${visit}/prices\n    A teapot costs 20\n`,
    );
  }

  return {
    follow,
    addKeysOf,
    expectDataOn,
    machines: () => lab.machines,
    caFile: () => outside.pebble.rootFile,
  };
}

// Each page continues from the state that the pages before it have left, as it does for a reader.
describe.skipIf(!hasMicromamba)("the guide's commands on one server", { timeout }, () => {
  const { follow, addKeysOf, expectDataOn, machines, caFile } = useShop(2);
  let backupPassword = '';

  test('deploy a repository that only has a Dockerfile, and roll it back', async () => {
    await follow(partOf('deploy', { to: 'Remove an application' }));
  });

  test.for(['domains', 'variables', 'vendor', 'monitoring'])('print what %s.md shows', async (name) => {
    await follow(partOf(name));
  });

  test('add a database, and change the password of another', async () => {
    const password = () => machines()[0].ok(['exec', 'shop-web-1', 'printenv', 'DB_PASSWORD']);
    const before = await password();
    await follow(partOf('databases'));
    expect(await password()).not.toBe(before);
  });

  test('remove an application', async () => {
    await follow(`    laptop$ cd ~/blog\n\n${partOf('deploy', { from: 'Remove an application' })}`);
    expect(await machines()[0].ok(['volume', 'ls', '-q'])).not.toContain('blog');
  });

  test('schedule a job', async () => {
    addKeysOf(partOf('jobs'));
    await follow(partOf('jobs'));
  });

  test('back up to S3, and restore', async () => {
    const printed = await follow(partOf('backups', { to: 'When all servers are lost' }));
    backupPassword = /not shown again: (\S+)/.exec(printed)[1];
    expect(readFileSync(join(machines()[2].dir, 'orders.sql'), 'utf8')).toContain('teapot');
    await expectDataOn(0);
  });

  test('run staging, tests and a preview beside production', async () => {
    addKeysOf(partOf('staging'));
    await follow(partOf('staging'));
    await expectDataOn(0);
  });

  test('give access to a team', async () => {
    await follow(`\n\n    laptop$ export NODE_EXTRA_CA_CERTS=${caFile()}\n\n${partOf('team')}`);
  });

  test('bring everything back on a new server, and then deploy what was pushed since the backup', async () => {
    await machines()[0].powerOff();
    await follow('\n\n    laptop$ echo Later > greeting.txt && git commit -qam Later && git push -q\n');
    await follow(
      partOf('backups', { from: 'When all servers are lost' }).replace('YOUR_PASSWORD', backupPassword),
    );
    const visit = `curl --resolve shop.test:443:${machines()[1].address} https://shop.test`;
    await follow(`\n\n    laptop$ ${visit}\n    Later\n`);
    await expectDataOn(1);
  });
});

describe.skipIf(!hasMicromamba).each([
  { to: 'Take a server out', way: { from: 'With standby copies', to: 'With only a backup' } },
  { to: 'Keep a copy of the data', way: { from: 'With only a backup' } },
])("the guide's commands on three servers", ({ to, way }) => {
  const { follow, addKeysOf, expectDataOn, machines } = useShop(3);

  test(`survive the loss of the first one: ${way.from}`, { timeout }, async () => {
    const [first, second] = machines();
    await follow(partOf('backups', { to: 'Back up Flotilla' }));
    addKeysOf(partOf('servers'));
    await follow(partOf('servers', { to }));
    await follow(partOf('servers', { from: 'Take a server out', to: 'When a server is lost' }));
    await first.powerOff();
    await untilStatus(second, first, 'Down');
    await follow(partOf('servers', way));
    await expectDataOn(1);
  });
});
