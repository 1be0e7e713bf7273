import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { admit } from '../../lab/admit.ts';
import { runProcess } from '../../run-process.ts';
import { eventually } from '../product/world.ts';
import { needDebian } from '../programs.ts';

// A directory and a file of a project move, and survive their node. The tests build on each other.
let lab: Lab;
let [manager, second, third]: Machine[] = [];

beforeAll(async () => {
  await needDebian('rsync=rsync');
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, second, third] = lab.machines;
  for (const one of lab.machines)
    one.shell(`mkdir -p ${one.dir}/srv && mount --bind ${one.dir}/srv /srv`);
  await startSwarm([manager]);
  for (const machine of [second, third]) await admit(manager, machine, 'worker');
}, 180_000);
afterAll(() => lab.close());

async function inProject(line: string): Promise<string> {
  const start = () => manager.start(['sh', '-c', `cd /srv/shop && flotilla ${line} 2>&1`]);
  const { code, stdout } = await runProcess(start, { timeoutMs: 120_000 });
  expect(code, stdout).toBe(0);
  return stdout;
}

function up(more: object = {}): Promise<string> {
  const common = { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL' };
  const services = {
    db: { ...common, volumes: ['./pgdata:/data', './app.conf:/app.conf'], ...more },
    reader: { ...common, volumes: ['./pgdata/wal:/wal:ro'] },
  };
  manager.shell(`echo '${JSON.stringify({ services })}' >/srv/shop/compose.yaml`);
  return inProject('compose up -d --wait');
}
const write = (word: string) =>
  manager.ok(['exec', 'shop-db-1', 'sh', '-c', `echo -n ${word} | tee -a /data/wal/log >>/app.conf`]);
const seen = async () =>
  `${await manager.ok(['exec', 'shop-db-1', 'cat', '/app.conf'])} ${await manager.ok(['exec', 'shop-reader-1', 'cat', '/wal/log'])}`;

test('the paths of a project move with all services that mount them, and a later `up` leaves them there', async () => {
  manager.shell('mkdir -p /srv/shop/pgdata/wal; touch /srv/shop/app.conf; chown 70 /srv/shop/pgdata');
  await up();
  await write('a');
  expect((await manager.run(['volume', 'move', './pgdata', 'node2'])).stderr).toContain(
    'such as /srv/shop/pgdata',
  );
  manager.shell('mv /srv/shop/app.conf /srv/shop/elsewhere');
  const refused = await manager.run(['volume', 'move', '/srv/shop/pgdata', 'node2']);
  expect(refused.stderr).toContain('/srv/shop/app.conf does not exist on node1');
  manager.shell('mv /srv/shop/elsewhere /srv/shop/app.conf');
  second.shell('mkdir -p /srv/shop/pgdata; echo other >/srv/shop/pgdata/file');
  const said = await inProject('volume move ./pgdata node2');
  const [, aside = said] = /They are now in (\S+)/.exec(said) ?? [];
  expect(second.shell(`cat ${aside}/file; stat -c %u /srv/shop/pgdata`)).toBe('other\n70\n');
  await write('b');
  await up({ environment: { V: 2 } });
  expect(await seen()).toBe('ab ab');
  expect([manager, second].map((one) => one.shell('cat /srv/shop/pgdata/wal/log'))).toEqual(['a', 'ab']);
}, 180_000);

test('with `x-standby` on the service, they survive their node', async () => {
  const containerId = await manager.ok(['ps', '-q', '--filter', 'name=shop-db-1']);
  expect(await inProject('status shop')).toContain('volume standby -p shop');
  await manager.ok(['node', 'update', '--availability', 'pause', 'node1']);
  await up({ environment: { V: 2 }, 'x-standby': { every: '5s' } });
  expect(await manager.ok(['ps', '-q', '--filter', 'name=shop-db-1'])).toBe(containerId);
  await write('c');
  const writtenMs = Date.now();
  await eventually(
    async () => (await manager.run(['volume', 'promote', '/srv/shop/pgdata'])).stderr,
    (text) => Date.parse(/on node3 is .*\((.*)\)/.exec(text)?.[1] ?? '') > writtenMs,
    60_000,
  );
  expect(await inProject('volume ls --all-nodes')).toMatch(
    /\/srv\/shop\/pgdata +shop +node2 .* node3, /,
  );
  expect(await inProject('volume inspect --format {{.Standby.Node}} ./pgdata')).toBe('node3\n');
  await second.powerOff();
  await eventually(
    () => manager.ok(['node', 'ls']),
    (text) => text.includes('Down'),
    60_000,
  );
  expect((await manager.run(['node', 'rm', '--force', 'node2'])).stderr).toContain('would start empty');
  await inProject('volume promote --yes ./pgdata');
  expect(await seen()).toBe('abc abc');
  expect(third.shell('stat -c %u /srv/shop/pgdata')).toBe('70\n');
}, 240_000);
