import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { condaPrefix, hasMicromamba, noMicromamba } from '../programs.ts';
import { checkout, giveOwnSystem, makePackage, ok, serveSsh, sh, trustSsh } from './packages.ts';
import { deployment } from '../../cluster/world.ts';
import { socketPathOf } from '../../../src/base/daemon-dirs.ts';

// node1 and node2 are empty servers, and node3 is a laptop with the client package. The tests build on each other.
vi.setConfig({ testTimeout: 400_000 });
const dir = mkdtempSync(join(tmpdir(), 'setup-'));
const key = join(dir, 'key');
let lab: Lab;
let server: Machine;
let laptop: Machine;

const files = {
  'shop/Dockerfile':
    'FROM busybox\nCOPY www /www\nEXPOSE 80\nSTOPSIGNAL SIGKILL\nCMD echo serving; exec httpd -f -h /www\n',
  'shop/www/index.html': 'first',
  'blog/compose.yaml':
    'services:\n  web: {image: busybox, command: sleep 1d, stop_signal: KILL, volumes: ["pages:/pages", /cache, "./up:/up"]}\nvolumes: {pages: {}}\n',
  'blog/compose.override.yaml': 'services: {web: {ports: ["8055:80"]}}\n',
  'blog/.env': 'DEBUG=1\n',
};

const inShop = (script: string) =>
  `PATH=${dir}/npm/bin:${dirname(process.execPath)}:$PATH; cd ${dir}/shop; ${script}`;
const user = (script: string) => ok(laptop, inShop(script));
const attempt = (script: string) => sh(laptop, inShop(script));
const visit = () =>
  user(
    `curl -fsk --retry 20 --retry-all-errors --retry-delay 1 --connect-to ::${server.address}: https://shop.localhost`,
  );

beforeAll(async () => {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  execFileSync('npm', [
    'install',
    '--global',
    '--offline',
    `--prefix=${dir}/npm`,
    `${checkout}/dist/client.tar.gz`,
  ]);
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text);
  }
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [server, , laptop] = lab.machines;
  for (const machine of lab.machines) giveOwnSystem(machine);
  for (const machine of lab.machines.slice(0, 2)) await serveSsh(machine, key);
  await trustSsh(laptop, key);
}, 300_000);
afterAll(async () => {
  await lab?.close();
  rmSync(dir, { recursive: true });
}, 60_000);

test('the client package is small, and says what it needs for a server', async () => {
  expect(statSync(`${checkout}/dist/client.tar.gz`).size).toBeLessThan(2_000_000);
  expect((await attempt('flotilla status')).stderr).toContain('flotilla setup USER@HOST');
  expect((await attempt('flotilla setup root@node1')).stderr).toContain('make package ARCH=');
  expect((await attempt('flotilla setup root@node1:23')).stderr).toContain('Connection refused');
  expect(await user('flotilla context ls -q')).toBe('default');
});

test('three commands take an empty server to a site with a database and a domain', async () => {
  const output = await user(`${checkout}/bin/flotilla setup root@node1 2>&1`);
  expect(output).toContain('has the context node1');
  expect(output).not.toMatch(/usermod|WireGuard/);
  expect(await user('flotilla deploy --with postgres 2>&1')).toContain('shop on node1');
  await user('flotilla domain add shop.localhost');
  expect(await visit()).toBe('first');
  expect(await user('cd www; flotilla exec db psql -U app -Atc "select 1"')).toBe('1');
  expect(await user('ls -A')).toBe('Dockerfile\nwww');
});

test('a repeated setup replaces neither the daemon nor a container', async () => {
  const state = () => ok(server, 'flotilla info --format "{{.DaemonPid}}"; flotilla ps -q');
  const before = await state();
  await user('flotilla setup root@node1');
  expect(await state()).toBe(before);
  expect(await user('flotilla context ls -q')).toBe('default\nnode1');
});

test('the client installs a package through sudo, and the checkout keeps its server', async () => {
  await ok(lab.machines[1], 'chmod a+x $HOME $HOME/..');
  const line = 'flotilla setup admin@node2 --name second';
  expect(await user(`${line} --package ${await makePackage(dir, 'tar')} 2>&1`)).toContain(
    'stays linked to node1',
  );
  await user(line);
  expect(await user('flotilla --context second ps -q')).toBe('');
});

test('the everyday commands need no name', async () => {
  await user('echo second >www/index.html; flotilla deploy; flotilla env set A=1; flotilla env apply');
  expect(await visit()).toBe('second');
  await user('flotilla rollback; flotilla restart web');
  expect(await visit()).toBe('first');
  expect(await user('flotilla exec web env')).toMatch(/^A=1$/m);
  expect(await user('flotilla logs')).toMatch(/web-1 +\| serving/);
  expect(await user('flotilla logs -n1 shop-web-1')).toBe('serving');
  expect(await user('flotilla app history')).toMatch(
    /rollback to revision[^]*changed settings: the override file/,
  );
  expect((await attempt('flotilla env set shopp A=1')).stderr).toContain('did you mean shop?');
  await ok(server, 'flotilla run --name web busybox echo mine');
  expect(await user('flotilla logs web')).toMatch(/web-1 +\| serving/);
});

test('a server offers its client package, and a context has its own token', async () => {
  const same = `cmp - ${checkout}/dist/client.tar.gz`;
  await user(`ssh root@node1 flotilla system client | ${same}`);
  await user('flotilla ui publish ops.localhost');
  await user(
    `curl -fsk --retry 20 --retry-all-errors --retry-delay 1 --connect-to ::${server.address}: https://ops.localhost/client.tgz | ${same}`,
  );
  await user(
    'flotilla user create -q eve --role admin | flotilla context create eve --from node1 --token-file -',
  );
  await user('flotilla --context eve env ls && flotilla user rm eve');
  expect((await attempt('flotilla --context eve env ls')).stderr).toContain('token');
});

test('a remote `up` names its machine, files and ports, and only a person is asked before `down -v`', async () => {
  await user('flotilla context use node1');
  expect((await attempt('cd ../blog; flotilla compose up -d')).stderr).toContain(
    'blog on node1\nFiles: compose.yaml, compose.override.yaml, .env\nPublished ports: 0.0.0.0:8055 -> web:80/tcp\n',
  );
  const asked = await attempt(
    'cd ../blog; echo n | CI= script -qec "exec flotilla compose down -v" /dev/null',
  );
  expect([asked.code, asked.stdout]).toEqual([
    1,
    expect.stringContaining('Delete the volumes of blog on node1?'),
  ]);
  for (const line of ['CI= flotilla volume rm spare; true', 'CI=true exec flotilla volume rm spare']) {
    await user(`cd ../blog; flotilla volume create spare; echo n | script -qec "${line}" /dev/null`);
    expect(await user('flotilla volume ls -q'), line).not.toContain('spare');
  }
  await user('flotilla exec -p blog web touch /up/a /cache/a; flotilla context use default');
});

test('`app rm` leaves only the data, with which the application can return', async () => {
  await user('flotilla exec db psql -U app -c "create table orders as select 7"');
  const unconfirmed = await attempt('flotilla app rm');
  expect([unconfirmed.code, unconfirmed.stdout]).toEqual([
    3,
    expect.stringContaining('domains: shop.localhost'),
  ]);
  await user('flotilla app rm --force');
  expect(await user('flotilla app rm --dry-run')).toMatch(
    /^Kept for a week:\n {2}variables: .*DB_PASSWORD.*\n/,
  );
  const kept = await ok(server, 'flotilla volume ls --kept');
  await user(`flotilla volume put-back ${/shop_db-data\S+/.exec(kept)[0]}`);
  await user('flotilla deploy --with postgres');
  const query =
    'psql "$(flotilla exec shop-web-1 env | sed -n s/^DATABASE_URL=//p)" -Atc "select * from orders"';
  expect(await user(`flotilla exec db ${query}`)).toBe('7');
});

test('a removal also keeps anonymous volumes and paths, and takes an application that only has variables', async () => {
  await user('flotilla app rm --force blog; flotilla app rm -f shopp');
  const kept = await ok(server, 'flotilla volume ls --kept');
  for (const one of [/blog_pages\.removed/, /\w{64}\.removed/, /projects\/blog .* in \d days/])
    expect(kept).toMatch(one);
});

test('`database rm` removes a database of --with, whose volume stays', async () => {
  await user('flotilla database rm postgres');
  expect(await ok(server, 'flotilla compose -p shop ps --services')).toBe('web');
  expect(await ok(server, 'flotilla volume ls -q')).toContain('shop_db-data');
  expect((await attempt('flotilla database add mariadb')).stderr).toMatch(
    /files of postgres[^]*--context node1/,
  );
});

test('a script with Windows line endings is named as the cause', async () => {
  writeFileSync(join(dir, 'start'), '#!/bin/sh\r\necho hello\r\n', { mode: 0o755 });
  await ok(
    server,
    `cd ${dir}; mkdir crlf; cp start crlf; printf 'FROM busybox\\nCOPY start /bin/' | flotilla build -qt crlf -f - crlf`,
  );
  for (const rest of [
    '--init crlf start',
    `-v ${dir}/start:/s busybox /s`,
    `-v ${dir}:/d -w /d busybox ./start`,
  ])
    expect((await sh(server, `flotilla run --rm ${rest}`)).stderr).toContain('Windows line endings');
});

test('the daemon refuses a mount whose source is not absolute', async () => {
  const web = {
    image: 'busybox',
    command: null,
    entrypoint: null,
    volumes: [{ type: 'bind', source: 'C:\\site/conf', target: '/conf' }],
  };
  writeFileSync(
    join(dir, 'up.json'),
    JSON.stringify({ deployment: deployment({ web }), goal: 'started' }),
  );
  const socket = socketPathOf({ FLOTILLA_RUN: join(server.dir, 'run') });
  expect(
    await ok(
      server,
      `curl -s --unix-socket ${socket} --json @${dir}/up.json http://localhost/v1/projects/shop/up`,
    ),
  ).toContain('not an absolute path');
});

test("the guide's workflow for GitHub Actions passes actionlint", async ({ skip }) => {
  skip(!hasMicromamba, noMicromamba);
  const [, input] = /```yaml\n([^`]+)/.exec(readFileSync(`${checkout}/docs/guide/team.md`, 'utf8'));
  expect(
    execFileSync(`${await condaPrefix('actionlint')}/bin/actionlint`, ['-'], { input }).toString(),
  ).toBe('');
});
