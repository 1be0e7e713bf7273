import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { cutPower, type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { needImages } from '../product/database-images.ts';
import { needDebian } from '../programs.ts';
import { writeFiles } from '../releases/release.ts';

// A standby copy is older than a new password or an upgrade of an added database. The tests build on each other.
vi.setConfig({ testTimeout: 400_000 });
let lab: Lab, manager: Machine, workers: Machine[];
const patiently = { timeout: 90_000, interval: 1_000 };

const run = async (line: string, ...more: string[]) => {
  const options = { cwd: join(manager.dir, 'shop'), timeoutMs: 200_000 };
  const { code, stdout, stderr } = await manager.run([...line.split(' '), ...more], options);
  return { code, stdout, output: stdout + stderr };
};
const ok = async (line: string, ...more: string[]) => {
  const { code, output } = await run(line, ...more);
  expect(code, `${line}\n${output}`).toBe(0);
  return output.trim();
};
const sql = async (text: string) =>
  (
    await run('exec db sh -c', `PGPASSWORD=$POSTGRES_PASSWORD psql -h $(hostname) -qAt -c "${text}"`)
  ).output.trim();
const copiedAt = async () =>
  (await run('volume inspect --format {{.Standby.CopiedAt}} shop_db-data')).stdout.trim();
const nodes = async () => {
  const name = await ok('service ps shop_db --filter desired-state=running --format {{.Node}}');
  return workers.toSorted((a, b) => Number(b.name === name) - Number(a.name === name));
};

beforeAll(async () => {
  await needDebian('git=git', 'rsync=rsync');
  await needImages('postgres-18');
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, ...workers] = lab.machines;
  writeFiles(manager, {
    'shop/compose.yaml': 'services: {web: {image: busybox, command: sleep 1d, stop_signal: KILL}}',
  });
  await ok('swarm init');
  const [joining] = /swarm join .*/.exec(await ok('swarm join-token worker'));
  for (const one of workers) await one.ok(joining.split(' '));
  await ok(`node update --availability drain ${manager.name}`);
  await ok('deploy --with postgres');
  await sql('create table orders as select 7');
  await ok('volume standby --every 1h --max-pause 10s');
  await vi.waitFor(async () => expect(await copiedAt()).toMatch(/^\d{4}-/), patiently);
}, 400_000);
afterAll(() => lab.close());

test('a promotion and `status` name a password that only the lost files have', async () => {
  await sql("alter user app password 'second-one'");
  await ok('env set DB_PASSWORD=second-one');
  await ok('env apply');
  const [source] = await nodes();
  await cutPower(lab, source);
  await expect.poll(() => ok('node ls'), patiently).toContain('Down');
  const { output } = await run('volume promote --yes shop_db-data');
  expect(output).toContain('now rejects the password of app');
  expect(output.match(/does not answer/g)).toHaveLength(1);
  const status = async () => (await run('status shop')).stdout;
  await expect.poll(status, { ...patiently, timeout: 30_000 }).toContain('rejects its login');
  const lines = Array.from(
    (await status()).matchAll(/flotilla (env (?:set|apply) [\w -]*\w)/g),
    (one) => one[1],
  );
  for (const line of new Set(lines)) await ok(line);
  expect(await sql('table orders')).toBe('7');
  const before = Date.now();
  lab.heal();
  await source.powerOn();
  await source.ok(['info']);
  await expect.poll(async () => Date.parse(await copiedAt()), patiently).toBeGreaterThan(before);
});

test('a promotion names files of the former version, with a way on', async () => {
  const [source, standby] = await nodes();
  await cutPower(lab, standby);
  await expect.poll(() => ok('node ls'), patiently).toContain('Down');
  await ok('database upgrade --to 18');
  await cutPower(lab, source);
  lab.heal();
  await standby.powerOn();
  await standby.ok(['info']);
  await expect
    .poll(() => ok(`node ls --format`, '{{.Hostname}} {{.Status}}'), patiently)
    .toContain(`${source.name} Down`);
  const { output } = await run('volume promote --yes shop_db-data');
  expect(output).toContain(
    'give db an image of version 17, and mount its volume at /var/lib/postgresql/data',
  );
  const override = (await run('override show')).stdout
    .replace(/postgres:18\S*/, 'postgres:17')
    .replace(':/var/lib/postgresql', '$&/data');
  writeFileSync(join(manager.dir, 'override.yaml'), override);
  await ok('override set ../override.yaml');
  await expect.poll(() => sql('table orders'), patiently).toBe('7');
});
