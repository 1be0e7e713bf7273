import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { createClient } from '../../../src/api/client.ts';
import { deploySource, readSource } from '../../../src/api/sources.ts';
import { Secret } from '../../../src/base/secret.ts';
import { httpTransport } from '../../../src/wire/http-client.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// A deployer of shop, on a machine that also runs bank. The tests build on each other.
let world: World;
let [token, dir, hostDir] = ['', '', ''];
useWorld((made) => void (world = made));

const fileOf = (more = '', top = '') => `name: shop
services:
  web:
    image: busybox
    command: [sleep, "600"]
    stop_grace_period: 0s
    ${more}
${top}`;
const write = (text: string, name = 'compose.yaml') => writeFileSync(join(dir, name), text);
const admin = (line: string) => world.ok(line.split(' '), { cwd: dir });
const options = () => ({ cwd: dir, env: { FLOTILLA_ACCESS_TOKEN: token } });
const ok = async (line: string) => (await world.ok(line.split(' '), options())).stdout;

async function refusal(line: string): Promise<string> {
  const { code, stderr } = await world.run(line.split(' '), options());
  expect(stderr, line).toContain('DAEMON_NOT_PERMITTED');
  expect(code, line).not.toBe(0);
  return stderr;
}

beforeAll(async () => {
  await needDebian('curl=curl');
  hostDir = world.project({ note: 'of the host' });
  dir = world.project({ 'settings.txt': 'of the project' });
  const bank = world.project({
    'compose.yaml':
      'name: bank\nservices: {web: {build: ., stop_grace_period: 0s, volumes: [data:/d]}}\nvolumes: {data: {}}',
    Dockerfile:
      'FROM busybox\nRUN --mount=type=cache,target=/c echo bank > /c/file\nCMD ["sleep", "600"]',
  });
  await world.ok(['compose', 'up', '-d'], { cwd: bank });
  token = (await admin('user create ci -q --role deployer --project shop')).stdout.trim();
}, 120_000);

test('what reaches the host or another project is refused with file and line, and nothing starts', async () => {
  write(
    fileOf(
      `privileged: true\n    volumes: ["${hostDir}:/host", "data:/d"]`,
      'volumes:\n  data: {name: bank_data}',
    ),
  );
  const said = await refusal('compose up -d');
  expect(said).toMatch(/compose\.yaml:7:\d+.*may not run privileged/s);
  expect(said).toMatch(/compose\.yaml:8:\d+.*may not use the host's path/s);
  expect(said).toMatch(/compose\.yaml:10:\d+.*may not use the volume bank_data/s);
  expect(await ok('ps -aq')).toBe('');
});

test('a scheduled job is checked like a service', async () => {
  write(
    fileOf('', 'jobs:\n  tidy: {image: busybox, privileged: true, triggers: {schedule: ["0 3 * * *"]}}'),
  );
  expect(await refusal('compose up -d')).toMatch(/compose\.yaml:9:\d+.*may not run privileged/s);
});

test("an ordinary application runs, with a copy of the project's files", async () => {
  write(fileOf('volumes: ["./settings.txt:/settings:ro", "data:/d"]', 'volumes: {data: {}}'));
  await ok('compose up -d');
  expect(await ok('exec shop-web-1 cat /settings')).toBe('of the project');
});

test('the same holds for every other way to a container', async () => {
  for (const line of [
    'compose run --rm --cap-add SYS_ADMIN web true',
    'service update --cap-add SYS_ADMIN shop_web',
    'exec --privileged shop-web-1 true',
    'run --rm busybox true',
    `volume create shop_host --opt type=none --opt o=bind --opt device=${hostDir}`,
    'network create shop_lan --subnet 192.0.2.0/24',
  ])
    await refusal(line);
  const bound = `src=shop_host,dst=/host,volume-opt=o=bind,volume-opt=device=${hostDir}`;
  expect(await refusal(`run --rm --mount ${bound} busybox true`)).toContain("the host's path");
  expect((await admin('volume ls -q')).stdout).not.toContain('shop_host');
  for (const line of ['network create shop_plain', 'network rm shop_plain']) await ok(line);
  const container = { Image: 'busybox', HostConfig: { Binds: [`${hostDir}:/host`] } };
  const socket = [
    '--unix-socket',
    join(world.dir, 'run', 'docker.sock'),
    '-H',
    `Authorization: Bearer ${token}`,
  ];
  const post = ['-sS', '-H', 'content-type: application/json', '-d', JSON.stringify(container)];
  const { stdout } = await promisify(execFile)('curl', [
    ...socket,
    ...post,
    'http://daemon/containers/create',
  ]);
  expect(stdout).toContain('DAEMON_NOT_PERMITTED');
  expect((await admin('audit --format json')).stdout).toMatch(/"run service".*SYS_ADMIN.*"refused"/);
});

test('a permit opens one thing; once it is withdrawn, its containers and revisions are closed', async () => {
  await refusal(`permit add shop path=${hostDir}`);
  await admin(`permit add shop path-ro=${hostDir}`);
  expect(await ok('permit ls')).toMatch(new RegExp(`shop +path-ro=${hostDir}\n`));
  write(fileOf(`volumes: ["${hostDir}:/host"]`));
  await refusal('compose up -d');
  write(fileOf(`volumes: ["${hostDir}:/host:ro"]`));
  await ok('compose up -d');
  expect(await ok('compose exec -T web cat /host/note')).toBe('of the host');
  expect((await admin(`permit rm shop path-ro=${hostDir}`)).stderr).toContain('deployed again: web');
  await refusal('compose exec -T web cat /host/note');
  await refusal('compose cp web:/host/note copy');
  write(fileOf());
  await ok('compose up -d');
  await ok('compose exec -T web true');
  await refusal('compose rollback');
  await refusal('service rollback shop_web');
});

test("builds reach neither the host nor other projects' images and caches", async () => {
  write('FROM busybox\nRUN --mount=type=cache,target=/c test ! -e /c/file', 'Dockerfile');
  await ok('build -t shop-tool .');
  await ok('tag shop-tool shop-tool:2');
  for (const line of ['build -t bank-web .', 'build -t busybox .', 'tag shop-tool postgres:16'])
    await refusal(line);
  await admin('save -o bank.tar bank-web');
  await refusal('load -i bank.tar');
  write(fileOf('build:\n      context: .\n      network: host').replace('busybox', 'shop-web'));
  expect(await refusal('compose up -d')).toMatch(/compose\.yaml:9:\d+.*network namespace/s);
  expect(await refusal('compose build')).toMatch(/compose\.yaml:9:\d+/);
  for (const line of ['COPY --from=bank-web / /', 'ADD http://files.invalid/file /']) {
    write(`FROM busybox\n${line}`, 'Dockerfile');
    expect(await refusal('build -t shop-tool .')).toContain('Dockerfile:2');
  }
  write(fileOf().replace('busybox', 'bank-web'));
  expect(await refusal('compose up -d')).toMatch(/compose\.yaml:4:\d+/);
  expect((await world.ok(['compose', 'down', '--rmi', 'all'], options())).stderr).toContain(
    'bank-web:latest stays',
  );
});

test('text that the daemon loads for a deployer reads no file of the host, and runs no program', async () => {
  const transport = httpTransport({ socketPath: join(world.dir, 'run', 'flotilla.sock') });
  const client = createClient((request) => transport({ ...request, authorization: new Secret(token) }));
  const { path = '' } = (await client.call(readSource, { project: 'shop' })).files[0] ?? {};
  mkdirSync(join(path, '..'), { recursive: true });
  symlinkSync(join(hostDir, 'note'), join(path, '..', 'link'));
  const said = async (text: string, mode: 'check' | 'deploy' = 'check') =>
    JSON.stringify(
      await Array.fromAsync(
        client.events(deploySource, { project: 'shop', body: { files: [{ path, text }], mode } }),
      ),
    );
  for (const file of [join(hostDir, 'note'), 'link']) {
    expect(await said(fileOf(`env_file: ${file}`))).toMatch(/does not exist|not found/);
    expect(await said(fileOf('secrets: [s]', `secrets: {s: {file: ${file}}}`))).toContain(
      'CLI_FILE_UNREADABLE',
    );
  }
  expect(await said('services: {db: {provider: {type: "true"}}}')).toContain(
    'runs no programs on the host',
  );
  expect(await said(fileOf(), 'deploy')).toContain('"done"');
});
