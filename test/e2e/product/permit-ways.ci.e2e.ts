import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createClient } from '../../../src/api/client.ts';
import { deploySource, readSource } from '../../../src/api/sources.ts';
import { Secret } from '../../../src/base/secret.ts';
import { httpTransport } from '../../../src/wire/http-client.ts';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// Every way to deploy, after the permits of shop for bank's data were withdrawn. The tests build on each other.
let world: World, server: GitServer;
let [token, dir] = ['', ''];
useWorld((made) => void (world = made));
const timeout = 180_000;

const web = 'image: busybox, command: sleep 1d, stop_grace_period: 0s';
const reaching = `services: {web: {${web}, volumes: ["bank:/bank:ro"], secrets: [key]}}
volumes: {bank: {external: true, name: bank_data}}
secrets: {key: {external: true, name: bank_key}}`;
const copy = 'compose -p shop-test restore --from shop';

const admin = (line: string) => world.ok(line.split(' '), { cwd: dir });
const asBob = () => ({ cwd: dir, env: { FLOTILLA_ACCESS_TOKEN: token } });
const bob = (line: string) => world.ok(line.split(' '), asBob());
async function refusal(line: string, options: object = asBob()): Promise<string> {
  const { code, stderr } = await world.run(line.split(' '), options);
  expect(code, stderr).not.toBe(0);
  return stderr;
}

beforeAll(async () => {
  await needDebian('git=git', 'restic=restic', 'rsync=rsync');
  server = await startGitServer(join(world.dir, 'git'));
  dir = world.project({ 'compose.yaml': reaching });
  await admin('volume create bank_data');
  await world.ok(['secret', 'create', 'bank_key', '-'], { input: 'of the bank' });
  token = (
    await admin('user create bob -q --role deployer --project shop --project shop-test')
  ).stdout.trim();
  await admin('permit add shop volume=bank_data secret=bank_key');
  await bob('compose -p shop up -d');
  await world.ok(
    [...'backup schedule nightly --application shop --init --cron'.split(' '), '0 0 29 2 *'],
    {
      env: { RESTIC_REPOSITORY: join(world.dir, 'restic'), RESTIC_PASSWORD: 'correct-horse' },
    },
  );
  await admin('backup run nightly');
  await admin('permit rm shop volume=bank_data secret=bank_key');
  writeFileSync(join(dir, 'compose.yaml'), `services: {web: {${web}}}`);
  await bob('compose -p shop up -d');
  writeFileSync(join(dir, 'compose.yaml'), reaching);
}, timeout);
afterAll(async () => {
  server?.close();
  for (const line of [
    'git rm shop',
    'compose -p shop-test down -v',
    'compose -p shop down -v',
    'swarm leave --force',
  ])
    await world.run(line.split(' '));
}, timeout);

async function inEditor(): Promise<string> {
  const transport = httpTransport({ socketPath: join(world.dir, 'run', 'flotilla.sock') });
  const client = createClient((one) => transport({ ...one, authorization: new Secret(token) }));
  const { path = '' } = (await client.call(readSource, { project: 'shop' })).files[0] ?? {};
  const body = { files: [{ path, text: reaching }], mode: 'deploy' } as const;
  return Array.fromAsync(client.events(deploySource, { project: 'shop', body })).then(
    JSON.stringify,
    String,
  );
}

async function throughDocker(): Promise<string> {
  await admin('swarm init --advertise-addr 127.0.0.1 --listen-addr 127.0.0.1:23771');
  const Mounts = [{ Type: 'volume', Source: 'bank_data', Target: '/bank' }];
  const service = {
    Name: 'shop_more',
    Labels: { 'com.docker.stack.namespace': 'shop' },
    TaskTemplate: { ContainerSpec: { Image: 'busybox', Mounts } },
  };
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const socketPath = join(world.dir, 'run', 'docker.sock');
  return new Promise((resolve, reject) => {
    request({ socketPath, method: 'POST', path: '/services/create', headers }, (one) =>
      resolve(text(one)),
    )
      .on('error', reject)
      .end(JSON.stringify(service));
  });
}

async function push(): Promise<string> {
  const shop = await server.repository('shop');
  await shop.push({ 'compose.yaml': reaching });
  await shop.git('branch', 'draft');
  await admin(`git add shop ${shop.url} -b main --poll 1s --previews draft`);
  return logOfRun('shop');
}

async function logOfRun(project: string): Promise<string> {
  const runs = () => world.run(['git', 'runs', project, '--format', '{{.State}}']);
  await eventually(runs, ({ stdout }) => /^(?:deployed|failed)/.test(stdout), 120_000);
  return (await admin(`git logs ${project}`)).stdout;
}

const mount = 'type=volume,source=bank_data,target=/bank';
const ways: Record<string, () => Promise<string>> = {
  up: () => refusal('compose -p shop up -d'),
  'up with a scale': () => refusal('compose -p shop up -d --scale web=2'),
  run: () => refusal('compose -p shop run --rm web true'),
  'stack deploy': () => refusal('stack deploy -c compose.yaml shop-test'),
  'service update': () => refusal(`service update --mount-add ${mount} shop_web`),
  'service rollback': () => refusal('service rollback shop_web'),
  rollback: () => refusal('compose -p shop rollback'),
  restore: () => refusal('compose -p shop restore'),
  'a restore under another name': () => refusal(copy),
  "an admin's rollback to the deployer's revision": () => refusal('compose -p shop rollback', {}),
  'the editor': inEditor,
  "Docker's API": throughDocker,
  'a push': push,
  'a preview': () => logOfRun('shop_git-preview-draft'),
};

test.for(Object.keys(ways))('%s is refused', { timeout }, async (way) => {
  expect(await ways[way]()).toMatch(/may not use the (?:volume bank_data|secret bank_key)/);
});

test('nothing has started, and a single volume is only restored by admins', async () => {
  expect((await admin('ps -a --format {{.Names}}:{{.Mounts}}')).stdout).toBe('shop-web-1:\n');
  const env = { ...asBob().env, RESTIC_REPOSITORY: join(world.dir, 'restic'), RESTIC_PASSWORD: 'x' };
  expect(await refusal('volume restore --from bank_data shop_data', { env })).toContain(
    'needs the role admin',
  );
});

test('a copy needs the permits of the original, and an admin is warned', { timeout }, async () => {
  await admin('permit add shop volume=bank_data');
  await admin('permit add shop-test secret=bank_key');
  expect(await refusal(copy)).toContain('flotilla permit add shop secret=bank_key');
  expect((await admin(copy)).stderr).toMatch(/secret=bank_key.*can read it: bob/);
  await admin('permit add shop secret=bank_key');
  await bob(copy);
  expect((await bob('exec shop-test-web-1 cat /run/secrets/key')).stdout).toBe('of the bank');
});
