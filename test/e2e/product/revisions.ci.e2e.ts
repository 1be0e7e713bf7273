import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createClient } from '../../../src/api/client.ts';
import { deploySource, readSource } from '../../../src/api/sources.ts';
import { Secret } from '../../../src/base/secret.ts';
import { httpTransport } from '../../../src/wire/http-client.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// The tests build on each other.
let world: World;
useWorld((made) => void (world = made));

const text = `name: shop
services:
  web:
    build: {context: ., args: {VERSION: "1"}}
    command: [sleep, "600"]
    stop_grace_period: 0s
    env_file: .env
    environment: {MODE: one, GIVEN: "\${GIVEN}"}
    volumes: ["./html:/www:ro"]
`;
const emptyDir = (): string => mkdtempSync(join(world.dir, 'empty-'));
const tokens: Record<string, string> = {};
const options = (user?: string, cwd = emptyDir()) => ({
  cwd,
  env: user === undefined ? {} : { FLOTILLA_ACCESS_TOKEN: tokens[user] },
});
const ok = async (line: string, user?: string) =>
  (await world.ok(line.split(' '), options(user))).stdout;
const script = 'echo $MODE $GIVEN $KEY $(cat /www/index.html /version)';
const seen = async (...command: string[]) =>
  (await world.ok(['compose', '-p', 'shop', ...command, 'web', 'sh', '-c', script], options())).stdout;

async function edit(
  change: (text: string) => string,
  { user = '', mode = 'deploy' } = {},
): Promise<string> {
  const transport = httpTransport({ socketPath: join(world.dir, 'run', 'flotilla.sock') });
  const client = createClient((request) =>
    transport({ ...request, authorization: user ? new Secret(tokens[user]) : null }),
  );
  const source = await client.call(readSource, { project: 'shop' });
  const files = source.files.map(({ path, storedText }) => ({ path, text: change(storedText) }));
  const events = [];
  try {
    for await (const event of client.events(deploySource, {
      project: 'shop',
      body: { files, mode } as never,
    }))
      events.push(event);
  } catch (error) {
    events.push({ failed: error.code });
  }
  return JSON.stringify(events);
}

test("a deployer's revision is edited, run and deployed again without its directory", async () => {
  for (const [user, role] of [
    ['ci', 'deployer'],
    ['eve', 'viewer'],
  ])
    tokens[user] = (await ok(`user create ${user} -q --role ${role} --project shop`)).trim();
  const dir = world.project({
    'compose.yaml': text,
    Dockerfile: 'FROM busybox\nARG VERSION\nRUN echo " $VERSION" > /version',
    'html/index.html': 'hello',
    'prod.env': 'KEY="pa ss" # a comment\n',
  });
  await ok(`env set shop --secret --env-file ${dir}/prod.env`, 'ci');
  expect(await ok('env ls shop')).toMatch(/KEY +\*\*\* +secret/);
  await world.ok(['compose', 'up', '-d'], { cwd: dir, env: { ...options('ci').env, GIVEN: 'shell' } });
  rmSync(dir, { recursive: true });
  const id = await ok('compose -p shop ps -q');
  await ok('compose -p shop up -d');
  expect(await ok('compose -p shop ps -q')).toBe(id);
  expect(await ok('compose -p shop config')).toContain('GIVEN: shell');
  expect(await edit((old) => old.replace('one', 'two'), { user: 'ci' })).not.toContain('failed');
  expect(await seen('exec', '-T')).toBe('two shell pa ss hello 1\n');
  await ok('env set shop KEY=new');
  expect(await seen('run', '--rm', '-T')).toBe('two shell new hello 1\n');
  expect(await edit((old) => old.replace('"1"', '"2"'))).toContain('CLI_BUILD_CHANGED');
  await ok('rollback -p shop', 'ci');
  expect(await seen('exec', '-T')).toBe('one shell new hello 1\n');
}, 180_000);

test('commands on a deployed application know its required variables', async () => {
  const cwd = world.project({ 'compose.yaml': 'name: needy\nservices: {a: {image: "${IMAGE:?}"}}' });
  expect((await world.ok(['compose', 'ps'], { cwd })).stderr).toContain('the compose file has errors');
  await ok('env set needy IMAGE=busybox');
  for (const line of ['compose ps', 'compose down -v'])
    expect((await world.ok(line.split(' '), { cwd })).stderr).not.toContain('error');
});

test('a variable that is not in effect is marked, and one command applies it', async () => {
  const app = '{image: busybox, command: [sleep, "600"], stop_grace_period: 0s, environment: [KEY]}';
  const cwd = world.project({ 'compose.yaml': `name: keys\nservices: {app: ${app}}` });
  await ok('env set keys KEY=leaked');
  await world.ok(['compose', 'up', '-d'], { cwd });
  await ok('env set keys KEY=rotated TYPO=1');
  expect(await ok('env ls keys')).toMatch(/KEY .* not applied yet\nTYPO .* not used/);
  expect((await world.run(['compose', 'up', '--plan'], { cwd })).stdout).toContain(
    'variables in use: KEY\n',
  );
  writeFileSync(join(cwd, 'compose.yaml'), 'half an edit');
  await world.ok(['env', 'apply', 'keys'], { cwd, env: { KEY: 'shell' } });
  expect(await ok('compose -p keys exec -T app env')).toContain('KEY=rotated');
  expect(await ok('env ls keys')).not.toContain('not applied');
  const { stderr } = await world.ok('compose -p keys rollback'.split(' '));
  expect(stderr).toMatch(/their values of revision 1 back: KEY.*flotilla rollback -p keys 1/);
  expect(await ok('env ls keys')).toContain('not applied yet');
  await ok('compose -p keys down');
  expect((await world.run(['env', 'apply', 'keys'])).stderr).toContain('keys is not deployed');
});

test('it gets no more than the permits from an admin, and a viewer reads nothing of it', async () => {
  expect(await edit((old) => `${old}    privileged: true\n`)).toContain('DAEMON_NOT_PERMITTED');
  for (const line of [
    'env ls shop',
    'env set shop A=1',
    'compose -p shop config',
    'compose -p shop source -o out',
    'rollback -p shop',
  ])
    expect((await world.run(line.split(' '), options('eve'))).stderr, line).toContain(
      'DAEMON_NOT_PERMITTED',
    );
  expect((await world.run(['env', 'ls', 'bank'], options('ci'))).stderr).toContain(
    'DAEMON_NOT_PERMITTED',
  );
}, 120_000);

test('the audit log has plans as plans, and no checks', async () => {
  const actions = async () =>
    (await ok('audit --project shop --format {{.Action}}'))
      .split('\n')
      .filter((one) => /^(deploy|plan) source/.test(one));
  const before = await actions();
  await edit((same) => same, { mode: 'check' });
  await edit((same) => same, { mode: 'plan' });
  await expect
    .poll(async () => (await actions()).slice(before.length).at(-1), { timeout: 30_000 })
    .toBe('plan source');
  expect((await actions()).slice(before.length)).not.toContain('deploy source');
}, 120_000);

test('it is written back as a project, where the editor builds a changed `build`', async () => {
  const dir = emptyDir();
  expect(await ok(`compose -p shop source -o ${dir}`)).toContain('--env-file revision.env');
  expect(readFileSync(join(dir, 'html/index.html'), 'utf8')).toBe('hello');
  writeFileSync(join(dir, 'Dockerfile'), 'FROM busybox\nARG VERSION\nRUN echo " $VERSION" > /version');
  await world.ok('compose --env-file revision.env --project-directory . up -d'.split(' '), { cwd: dir });
  expect(await edit((old) => old.replace('"1"', '"2"'))).not.toContain('failed');
  // The stored variable ranks above the .env that was written back.
  expect(await seen('exec', '-T')).toBe('one shell new hello 2\n');
}, 180_000);
