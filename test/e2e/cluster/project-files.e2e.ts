import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

// A manager and a worker. The project's files only exist on the manager. The tests build on each other.
let lab: Lab;
let [first, second]: Machine[] = [];
let dir = '';

const file = `
services:
  web:
    image: busybox
    network_mode: none
    command: [sh, -c, "cat /web/page /web/deep/part /page; exec sleep 600"]
    stop_grace_period: 0s
    volumes: ["./web:/web:ro", "./page:/page:ro"]
    deploy: { placement: { constraints: [node.hostname==node2] } }
`;

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second] = lab.machines;
  await startSwarm(lab.machines);
  dir = join(first?.dir ?? '', 'shop');
  mkdirSync(join(dir, 'web/deep'), { recursive: true });
  writeFileSync(join(dir, 'compose.yaml'), file);
  writeFileSync(join(dir, 'web/deep/part'), 'a part\n');
  writeFileSync(join(dir, 'page'), 'alone\n');
  write('one');
});
afterAll(() => lab.close());

function write(text: string): void {
  writeFileSync(join(dir, 'web/page'), `${text}\n`);
}

async function printed(): Promise<string> {
  return (await first?.ok(['compose', 'logs', '--no-log-prefix'], { cwd: dir })) ?? '';
}

test('a container on another node has the files of the project', async () => {
  await first?.ok(['compose', 'up', '-d'], { cwd: dir });
  expect(await eventually(printed, (text) => text.includes('alone'))).toBe('one\na part\nalone\n');
  expect(await second?.ok(['ps', '-q'])).not.toBe('');
});

test('a change of the files is an update, which a rollback reverts', async () => {
  write('two');
  expect(await first?.ok(['compose', 'up', '--plan'], { cwd: dir }).catch(String)).toContain(
    `files in ${dir}/web: new content`,
  );
  await first?.ok(['compose', 'up', '-d'], { cwd: dir });
  expect(await eventually(printed, (text) => text.includes('two'))).toContain('two\na part\n');
  await first?.ok(['compose', 'rollback'], { cwd: dir });
  expect(await eventually(printed, (text) => text.includes('one'))).toContain('one\na part\n');
});

test('a checkout that lacks the mounted files warns, and a rollback brings them back', async () => {
  const bare = join(first.dir, 'bare/shop');
  mkdirSync(bare, { recursive: true });
  writeFileSync(join(bare, 'compose.yaml'), file);
  expect((await first.run(['compose', 'up', '-d'], { cwd: bare })).stderr).toContain(
    'this machine has no ./web, so the mount loses the files',
  );
  await first.ok(['compose', '-p', 'shop', 'rollback']);
  expect(await eventually(printed, (text) => text.includes('one'))).toContain('one\na part\n');
});

test('`down` leaves no files on the other node', async () => {
  await first?.ok(['compose', 'down'], { cwd: dir });
  const left = (): Promise<readonly string[]> =>
    Promise.resolve(readdirSync(join(second?.dir ?? '', 'root/agent/files')));
  expect(await eventually(left, (names) => names.length === 0)).toEqual([]);
});
