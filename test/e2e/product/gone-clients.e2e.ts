import type { ChildProcess } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { exitOf, output } from './running-commands.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// Commands whose client dies, or whose output loses its reader.
let world: World;
let cwd: string;
useWorld((made) => (world = made));

const idle = 'image: busybox, command: [sleep, infinity], stop_signal: KILL';

beforeAll(async () => {
  cwd = world.project({ 'compose.yaml': `{name: shop, services: {web: {${idle}}}}` });
  await world.ok(['compose', 'up', '-d'], { cwd });
}, 60_000);
afterAll(() => world.ok(['compose', 'down'], { cwd }), 60_000);

const inWeb = async (script: string): Promise<string> =>
  (await world.run(['exec', 'shop-web-1', 'sh', '-c', script])).stdout;
const untilEnded = (pattern: string): Promise<string> =>
  eventually(
    () => inWeb('ps -o args'),
    (all) => all.includes('sleep infinity') && !all.includes(pattern),
  );

/** Kills the client once its command has printed `ready`. */
async function hangUp(client: ChildProcess): Promise<void> {
  await output(client, 'ready');
  client.kill('SIGKILL');
  await exitOf(client);
}

describe('if the client of `exec` dies', () => {
  const exec = (script: string): ChildProcess =>
    world.start(['compose', 'exec', '-T', 'web', 'sh', '-c', script], { cwd });

  test('a command that waits for input gets its end', async () => {
    await hangUp(exec('echo ready; cat; echo end >/waited'));
    await untilEnded('/waited');
    expect(await inWeb('cat /waited')).toBe('end\n');
  });

  test('a command that has got all its input goes on', async () => {
    const client = exec('rows=$(cat); echo ready; sleep 1; echo "$rows" >/whole');
    client.stdin?.end('row\n');
    await hangUp(client);
    await untilEnded('/whole');
    expect(await inWeb('cat /whole')).toBe('row\n');
  });

  test('a pipeline gets the rest of an input that has arrived whole', async () => {
    const talk = 'for line in 1 2 3 4 5 6 7 8 9; do sleep 0.2; echo ready $line; done';
    const client = exec(`trap '' PIPE; cat | (${talk}; wc -l >/rest); true`);
    // The pipes hold less than that, so the rest waits in the daemon.
    client.stdin?.end('row\n'.repeat(60_000));
    await output(client, 'ready 3');
    client.kill('SIGKILL');
    await untilEnded('/rest');
    expect(await inWeb('cat /rest')).toBe('60000\n');
  });

  test('a command that has got a part of its input is ended, and commits nothing', async () => {
    const client = exec('cat | (read row; echo ready; read more; echo "$row" >/part)');
    client.stdin?.write('row\n');
    await hangUp(client);
    await untilEnded('/part');
    expect(await inWeb('test -e /part || echo missing')).toBe('missing\n');
  });
});

test('a daemon that stops leaves the children of a command that has got all its input', async () => {
  const script = '(cat; echo ready; until test -e /go; do sleep 0.1; done; echo done >/child); true';
  const client = world.start(['compose', 'exec', '-T', 'web', 'sh', '-c', script], { cwd });
  client.stdin?.end('row\n');
  await output(client, 'ready');
  const pid = await world.daemonPid();
  process.kill(pid, 'SIGTERM');
  await eventually(
    () => existsSync(`/proc/${pid}/exe`),
    (isRunning) => !isRunning,
  );
  await inWeb('touch /go');
  await untilEnded('/child');
  expect(await inWeb('cat /child')).toBe('done\n');
}, 60_000);

describe('if nobody reads the output', () => {
  function unread(line: string, dir: string = cwd): Promise<number | null> {
    const client = world.start(line.split(' '), { cwd: dir });
    client.stdout?.destroy();
    client.stderr?.destroy();
    return exitOf(client);
  }

  test.for([
    ['compose up -d --wait sick', 1],
    ['compose up -d well', 0],
    ['compose up --exit-code-from tests tests', 7],
    ['compose up --abort-on-container-exit tests', 7],
    ['compose up --abort-on-container-failure tests', 7],
    ['compose build', 1],
    ['build .', 1],
    ['rm missing', 1],
    ['compose up talker', 0],
  ] as const)('`%s` exits with %i', { timeout: 60_000 }, async ([line, code]) => {
    const dir = world.project({
      Dockerfile: 'FROM busybox\nRUN false\n',
      'compose.yaml': `name: other
services:
  well: {${idle}}
  sick: {${idle}, healthcheck: {test: "false", interval: 100ms, retries: 1}}
  tests: {image: busybox, command: [sh, -c, "echo failed; exit 7"]}
  talker: {image: busybox, command: [sh, -c, "while sleep 0.1; do echo hi; done"], stop_signal: KILL}
  built: {build: .}`,
    });
    expect(await unread(line, dir)).toBe(code);
    if (line.endsWith('well'))
      expect((await world.ok(['compose', 'ps', '--services'], { cwd: dir })).stdout).toBe('well\n');
    await world.ok(['compose', 'down'], { cwd: dir });
  });

  test.for(['watch', 'up --watch'])(
    '`%s` ends at its next output',
    { timeout: 60_000 },
    async (line) => {
      const watch = '{watch: [{path: src, action: sync+restart, target: /src}]}';
      const dir = world.project({
        Dockerfile: 'FROM busybox\n',
        'src/page': '0',
        'compose.yaml': `name: other
services: {web: {build: ., command: [sleep, infinity], stop_signal: KILL, develop: ${watch}}}`,
      });
      const client = world.start(['compose', ...line.split(' ')], { cwd: dir });
      await output(client, 'Watch enabled');
      const restarted = output(client, 'restarted');
      writeFileSync(join(dir, 'src/page'), '1');
      await restarted;
      client.stdout?.destroy();
      client.stderr?.destroy();
      writeFileSync(join(dir, 'src/page'), '2');
      expect(await exitOf(client)).toBe(0);
      await world.ok(['compose', 'down'], { cwd: dir });
    },
  );
});
