import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';
import { needDebian } from '../programs.ts';

// Two workers have a disk at ./pgdata, and one below ./files. The tests build on each other.
vi.setConfig({ testTimeout: 400_000, hookTimeout: 240_000 });
const [pgdata, big] = ['/srv/shop/pgdata', '/srv/shop/files/big'];
let lab: Lab;
let [manager, second, third]: Machine[] = [];

function mountDisks(machine: Machine): void {
  machine.shell(
    `mkdir -p ${machine.dir}/srv && mount --bind ${machine.dir}/srv /srv; mkdir -p ${pgdata} ${big}`,
  );
  for (const [index, path] of machine === manager ? [] : [pgdata, big].entries()) {
    const image = `${machine.dir}/disk${index}`;
    machine.shell(`[ -e ${image} ] || { truncate -s 32M ${image}; mkfs.ext4 -q ${image}; }`);
    machine.shell(`mount -o loop ${image} ${path}`);
  }
}

const ok = (line: string) => manager.ok(line.split(' '), { timeoutMs: 120_000 });
const said = (line: string) =>
  manager.run(line.split(' '), { timeoutMs: 120_000 }).then(({ stdout, stderr }) => stdout + stderr);
const until = (line: string, isReached: (text: string) => boolean) =>
  eventually(() => said(line), isReached, 150_000);
const write = (row: string) =>
  manager.ok(['exec', 'shop-db-1', 'sh', '-c', `echo ${row} | tee -a /data/rows >>/files/big/rows`]);

async function expectRows(machine: Machine, ...rows: string[]): Promise<void> {
  const wanted = `${rows.join('\n')}\n`.repeat(2);
  await until('exec shop-db-1 cat /data/rows /files/big/rows', (text) => text === wanted);
  expect(machine.shell(`cat ${pgdata}/rows ${big}/rows`)).toBe(wanted);
  expect(machine.shell(`stat -c %m ${pgdata}/rows ${big}/rows`)).toBe(`${pgdata}\n${big}\n`);
}

function up(more: object = {}): Promise<string> {
  const volumes = ['./pgdata:/data', './files:/files'];
  const db = {
    image: 'busybox',
    command: 'sleep 1d',
    stop_signal: 'KILL',
    restart: 'always',
    volumes,
    ...more,
  };
  manager.shell(`echo '${JSON.stringify({ services: { db } })}' >/srv/shop/compose.yaml`);
  return ok('compose -f /srv/shop/compose.yaml up -d --wait');
}

async function failOver(from: Machine, to: Machine): Promise<void> {
  const writtenMs = Date.now();
  const copied = new RegExp(`on ${to.name} is .*\\((.*)\\)`);
  await until(
    `volume promote ${pgdata}`,
    (text) => Date.parse(copied.exec(text)?.[1] ?? '') > writtenMs,
  );
  await from.powerOff();
  await until('node ls', (text) => text.includes('Down'));
  await ok(`volume promote --yes ${pgdata}`);
  await from.powerOn();
  mountDisks(from);
  await from.ok(['info']);
  await until('node ls', (text) => !text.includes('Down'));
}

beforeAll(async () => {
  await needDebian('rsync=rsync', 'mkfs.ext4=e2fsprogs');
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, second, third] = lab.machines;
  for (const one of lab.machines) mountDisks(one);
  await startSwarm([manager]);
  for (const machine of [second, third]) await admit(manager, machine, 'worker');
});
afterAll(() => lab.close());

test('a move gives each disk its part of the files, or refuses before it copies', async () => {
  await up();
  await write('one');
  second.shell(`mount -o remount,ro ${big}`);
  const refused = await said(`volume move ${pgdata} node2`);
  expect(refused).toContain(`node2 can't take the data: ${big} is mounted read-only`);
  expect(refused).not.toContain('Copying');
  second.shell(`mount -o remount,rw ${big}`);
  expect(await said(`volume move ${pgdata} node2`)).not.toContain('had other files');
  await expectRows(second, 'one');
});

test('`status` says that a copy could not take over, while its original runs', async () => {
  await ok('node update --availability pause node1');
  third.shell(`mount -o remount,ro ${pgdata}`);
  await up({ 'x-standby': { every: '5s' } });
  await until('status shop', (text) => /node3\s+could\s+not\s+take\s+over/.test(text));
  third.shell(`mount -o remount,rw ${pgdata}`);
});

test('a standby copy fails over and back, and the former files stay on their disks', async () => {
  await write('two');
  await failOver(second, third);
  await expectRows(third, 'one', 'two');
  await write('three');
  await failOver(third, second);
  await expectRows(second, 'one', 'two', 'three');
  const kept = (await ok('volume ls --kept -q')).trim().split('\n');
  expect(kept).toEqual(Array(2).fill(expect.stringContaining('/.flotilla-replaced-')));
  await ok(`volume put-back ${kept.join(' ')}`);
  await expectRows(second, 'one', 'two');
});

test('a drain moves the paths of an application that is down to used disks, without the kept files', async () => {
  await write('four');
  await ok('compose -p shop down');
  await ok('node update --availability drain --move-data node2');
  await up();
  await expectRows(third, 'one', 'two', 'four');
  expect(third.shell(`find ${pgdata} -name '.flotilla-*' | wc -l`)).toBe('1\n');
});
