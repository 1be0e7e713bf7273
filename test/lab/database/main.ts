import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { eventually } from '../../e2e/product/world.ts';
import { stopDaemon } from '../../e2e/releases/release.ts';
import { print } from '../demo-print.ts';
import { boot, shutDown } from '../fault-steps.ts';
import { openLab } from '../lab.ts';
import { flotilla } from '../machine.ts';
import { stepMsMax } from '../patroni/site.ts';
import { nextCopy } from '../standby-lab.ts';
import { moveToPatroni } from './patroni.ts';
import { home, Shop } from './shop.ts';
import { upgrade } from './upgrade.ts';

// `make lab-database`: the life of an application from `deploy --with postgres`, under a visitor who writes rows and
// files. It begins on one server, and grows to three. No confirmed row or file may be lost.
// In: a registry on this host's loopback; the names of steps; a pattern for the cuts; a release that adds the database.
const text = { type: 'string', default: '' } as const;
const { values: given, positionals } = parseArgs({
  allowPositionals: true,
  options: { only: text, cuts: text, from: text },
});
const names = ['rescue', 'reboot', 'upgrade', 'patroni'];
const chosen = given.only === '' ? names : given.only.split(',');
const unknown = chosen.find((name) => !names.includes(name));
if (unknown !== undefined) throw new Error(`there is no step ${unknown}: ${names.join(', ')}`);

const dir = mkdtempSync(join(tmpdir(), 'lab-database-'));
const program = join(dir, 'flotilla');
const install = (path: string) =>
  writeFileSync(program, `#!/bin/sh\nexec ${path} "$@"\n`, { mode: 0o755 });

async function deploy(shop: Shop): Promise<void> {
  if (given.from !== '')
    install(String(execFileSync(join(home, 'scripts/build-release.sh'), [given.from])).trim());
  await shop.type('git init -q && git add -A && flotilla deploy --with postgres --volume uploads');
  await shop.type('flotilla domain add shop.localhost');
  await shop.sql('create table orders (id text primary key)');
  await shop.requireAllOrders('the first deployment');
  if (given.from !== '') {
    install(flotilla);
    await stopDaemon(shop.site.desk);
    await boot(shop.site.desk);
    await shop.requireAllOrders(`the upgrade from ${given.from}`);
  }
  await shop.site.run('backup schedule shop --application shop --every 1m --init');
}

/** Deletes orders, lets the schedule save that mistake, and gets them back from a copy, as the guide does. */
async function rescue(shop: Shop): Promise<void> {
  const count = async () =>
    (await shop.site.look('backup snapshots -p shop')).split('this cluster').length;
  const untilBackup = async () => {
    const before = await count();
    await eventually(count, (now) => now > before, stepMsMax);
  };
  const ids = shop.visitor.ids();
  await untilBackup();
  const at = new Date().toISOString();
  await shop.sql(`delete from orders where id in ('${ids.join("', '")}')`);
  await shop.site.run('compose -p shop exec -T web rm', ...ids.map((id) => `uploads/${id}`));
  await untilBackup();
  await shop.type(`flotilla backup restore -p shop-rescue --from shop --isolated --at ${at}
flotilla exec -p shop-rescue db pg_dump -U app --table orders --data-only --inserts \\
  --on-conflict-do-nothing > ~/orders.sql
flotilla exec db psql -q -U app --single-transaction -v ON_ERROR_STOP=1 < ~/orders.sql
flotilla app cp -p shop-rescue web:/app/uploads - > ~/uploads.tar
flotilla app cp -a --index 1 - web:/app/ < ~/uploads.tar
flotilla app rm -p shop-rescue --force`);
  await shop.requireAllOrders(`the rescue of ${ids.length} deleted orders`);
}

async function grow(shop: Shop): Promise<void> {
  const { site, lab } = shop;
  site.members = [...lab.machines];
  await site.form();
  // Machines that share their processors may need longer pauses.
  await shop.type('flotilla volume standby --failover auto --failover-after 1m --max-pause 30s');
  await Promise.all(['shop_db-data', 'shop_web-app-uploads'].map((one) => nextCopy(site.desk, one)));
  await shop.requireAllOrders('the first standby copy');
}

/** The node with the data shuts down, and stays off until its copy has taken over. */
async function reboot(shop: Shop): Promise<void> {
  const { site, visitor } = shop;
  const machine = await site.machineOf('db-1');
  site.lost = machine;
  await shutDown(machine);
  await visitor.untilWriting(site.survivors);
  await boot(machine);
  await site.untilStatus(machine, 'Ready');
  site.lost = null;
  await shop.requireAllOrders('a clean reboot');
  await shop.untilNoProblem();
}

install(flotilla);
const lab = await openLab({ nodes: 3, mirror: positionals[0] || null, program });
const shop = new Shop(lab, dir);
const close = () => lab.close().then(() => rmSync(dir, { recursive: true }));
process.once('SIGINT', () => void close().then(() => process.exit(130)));
try {
  await deploy(shop);
  if (chosen.includes('rescue')) await rescue(shop);
  await grow(shop);
  if (chosen.includes('reboot')) await reboot(shop);
  if (chosen.includes('upgrade')) await upgrade(shop, new RegExp(given.cuts));
  if (chosen.includes('patroni')) await moveToPatroni(shop);
  print(`passed after ${Math.round(process.uptime())} s`);
} catch (error) {
  print(`FAILED ${error instanceof Error ? error.stack : String(error)}`);
  for (const line of ['status', 'compose -p shop ps -a']) print(await shop.site.look(line));
  print(lab.machines.map((one) => `${one.name}: ${one.dir}/shell\n${one.log(15)}`).join('\n'));
  if (process.env['KEEP'] === '1') await sleep(24 * 3_600_000);
  process.exitCode = 1;
} finally {
  await close();
}
process.exit();
