import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { untilPrinted } from '../../processes.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => (world = made));
const port = 20_000;

test(
  'compose run: a one-off container of a service, after its dependencies',
  { timeout: 120_000 },
  async () => {
    const cwd = world.project({
      'compose.yaml': `
name: oneoff
services:
  db:
    image: busybox
    command: sh -c "echo db > /tmp/index.html; exec httpd -f -p 80 -h /tmp"
    init: true
    healthcheck: {test: wget -qO- http://localhost, interval: 300ms, start_interval: 200ms, start_period: 9s}
  web:
    image: busybox
    command: sleep 99
    init: true
    depends_on: {db: {condition: service_healthy}}
    ports: ["127.0.0.1:${port}:80"]
    environment: {A: file, B: file}
`,
    });
    const compose = (...args: readonly string[]) => world.run(['compose', ...args], { cwd });
    const script = 'echo $A $B; wget -qO- http://db; exit 3';
    const first = await compose('run', '--rm', '-e', 'B=flag', 'web', 'sh', '-c', script);
    expect([first.code, first.stdout]).toEqual([3, 'file flag\ndb\n']);
    expect((await compose('ps', '-a', '--format', '{{.Names}}')).stdout).toBe('oneoff-db-1\n');

    const serve = ['httpd', '-f', '-p', '80', '-h', '/tmp'];
    const detached = await compose('run', '-d', '-P', '--name', 'served', 'web', ...serve);
    expect(detached.stdout).toMatch(/^[0-9a-f]{64}\n$/);
    expect((await world.ok(['inspect', '-f', '{{.Id}}', 'served'])).stdout).toBe(detached.stdout);
    expect((await fetch(`http://127.0.0.1:${port}/`)).status).toBe(404);
    expect((await world.ok(['service', 'ls', '--format', '{{.Name}}'])).stdout).toBe('oneoff_db\n');
    const words = await compose('run', '--no-deps', '--entrypoint', 'echo a', 'web', 'b');
    expect([words.code, words.stdout]).toEqual([0, 'a b\n']);
    expect((await compose('ps', '--format', '{{.Names}}')).stdout).toBe('oneoff-db-1\n');

    expect((await compose('down', '-t', '0')).code).toBe(0);
    expect((await world.ok(['ps', '-a', '-q'])).stdout).toBe('');
  },
);

test("compose cp, attach and wait, with a service's containers", { timeout: 120_000 }, async () => {
  const cwd = world.project({
    'compose.yaml': `
name: asked
services:
  web:
    image: busybox
    command: sh -c 'while read word; do echo got $$word; [ $$word = end ] && sleep 3 && exit 4; done'
    stdin_open: true
    scale: 2
`,
  });
  const compose = (args: readonly string[], input?: string) =>
    world.run(['compose', ...args], { cwd, ...(input === undefined ? {} : { input }) });
  await world.ok(['compose', 'up', '-d'], { cwd });
  writeFileSync(join(cwd, 'file'), 'text\n');

  // To all containers, and from the first one.
  expect((await compose(['cp', 'file', 'web:/tmp'])).code).toBe(0);
  expect((await compose(['exec', '--index', '2', 'web', 'cat', '/tmp/file'])).stdout).toBe('text\n');
  expect((await compose(['cp', 'web:/tmp/file', 'back'])).code).toBe(0);
  expect(readFileSync(join(cwd, 'back'), 'utf8')).toBe('text\n');
  expect((await compose(['cp', 'file', 'back'])).stderr).toContain('CLI_USAGE');
  expect((await compose(['cp', '-', 'web:/tmp'])).stderr).toContain('--index');

  // The containers exit late enough for this command to find both.
  const waiting = compose(['wait', 'web']);
  const first = await compose(['attach', 'web'], 'one\nend\n');
  expect([first.code, first.stdout]).toEqual([4, 'got one\ngot end\n']);
  await compose(['attach', '--index', '2', 'web'], 'end\n');
  const waited = await waiting;
  expect([waited.code, waited.stdout.match(/exited with status code 4$/gm)?.length]).toEqual([4, 2]);
  expect((await compose(['wait', 'web'])).code).toBe(4);
});

test('a run that fails to start leaves the volumes as they were', { timeout: 120_000 }, async () => {
  const cwd = world.project({
    'compose.yaml':
      'name: kept\nservices: {db: {image: busybox, volumes: ["data:/data", /anonymous]}}\nvolumes: {data: {}}',
  });
  const run = ['compose', 'run', '--rm', 'db'];
  const volumes = async (): Promise<string> => (await world.ok(['volume', 'ls', '-q'])).stdout;
  await world.ok([...run, 'touch', '/data/row'], { cwd });
  const before = await volumes();
  expect((await world.run([...run, 'nosuch'], { cwd })).stderr).toContain('ENGINE_COMMAND_NOT_FOUND');
  await expect.poll(volumes, { timeout: 30_000 }).toBe(before);
  expect((await world.ok([...run, 'ls', '/data'], { cwd })).stdout).toBe('row\n');
});

test('Ctrl-C cancels a run that waits for its dependency', { timeout: 120_000 }, async () => {
  const cwd = world.project({
    'compose.yaml': `
name: cancelled
services:
  migrate: {image: busybox, volumes: [".:/app"], command: sh -c "until test -e /app/go; do sleep 0.1; done"}
  web: {image: busybox, volumes: [".:/app"], depends_on: {migrate: {condition: service_completed_successfully}}}
`,
  });
  const client = world.start(['compose', 'run', '--rm', 'web', 'touch', '/app/ran'], { cwd });
  await untilPrinted(client.stderr, /migrate-1 +Started/);
  client.kill('SIGINT');
  expect(await once(client, 'exit')).toEqual([130, null]);
  const listed = async (): Promise<string> =>
    (await world.ok(['compose', 'ps', '-a', '--format', '{{.Name}}'], { cwd })).stdout;
  await expect.poll(listed, { timeout: 30_000 }).toBe('cancelled-migrate-1\n');
  writeFileSync(join(cwd, 'go'), '');
  await world.ok(['compose', 'run', '--rm', 'web', 'true'], { cwd });
  expect(existsSync(join(cwd, 'ran'))).toBe(false);
});

test('a client that only closes its writing side gets its run', { timeout: 120_000 }, async () => {
  const cwd = world.project({
    'compose.yaml': `
name: half
services:
  migrate: {image: busybox, command: sleep 2}
  web: {image: busybox, depends_on: {migrate: {condition: service_completed_successfully}}}
`,
  });
  let halfClosed = 0;
  const relay = createServer((client) => {
    const daemon = connect(join(world.dir, 'run', 'flotilla.sock'));
    client.on('error', () => daemon.destroy());
    client.pipe(daemon).pipe(client);
    daemon.on('data', (chunk) => {
      if (!chunk.includes('101 Switching')) return;
      client.unpipe(daemon).resume();
      daemon.end();
      halfClosed++;
    });
  }).listen(join(cwd, 'relay.sock'));
  const env = { FLOTILLA_SOCKET: join(cwd, 'relay.sock') };
  const ran = await world.run(['compose', 'run', '--rm', 'web', 'echo', 'ran'], { cwd, env });
  relay.close();
  expect([ran.code, ran.stdout, halfClosed]).toEqual([0, 'ran\n', 1]);
});
