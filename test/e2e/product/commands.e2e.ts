import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { composeRows, exitOf, output } from './running-commands.ts';
import { eventually, home, makeWorld, type Ran, type World } from './world.ts';

// The commands as users and scripts use them: output, exit codes, signals (like Docker Compose).
let world: World;
let cwd: string;
const port = 20_000;

const compose = `
name: shop
services:
  web: {image: busybox, command: [sh, -c, "echo web up; echo to-err >&2; sleep 1000"], stop_signal: KILL, ports: ["${port}:80"], depends_on: [store]}
  store: {image: busybox, command: [sleep, infinity], stop_signal: KILL, volumes: ["data:/data"]}
volumes: {data: {}}
`;

beforeAll(async () => {
  world = await makeWorld();
  cwd = world.project({ 'compose.yaml': compose });
  await world.ok(['compose', 'up', '-d'], { cwd });
}, 60_000);
afterAll(async () => {
  expect(await world.close()).toEqual([]);
}, 60_000);

const run = (...args: string[]): Promise<Ran> => world.run(['compose', ...args], { cwd });
const ok = (...args: string[]): Promise<Ran> => world.ok(['compose', ...args], { cwd });
const rows = (folder: string = cwd): ReturnType<typeof composeRows> => composeRows(world, folder);

describe('ps, ls, images, inspect', () => {
  test('compose ps has the columns and JSON fields of Docker Compose', async () => {
    const [head = '', ...lines] = (await ok('ps')).stdout.trimEnd().split('\n');
    expect(head.split(/\s{2,}/)).toEqual([
      'NAME',
      'IMAGE',
      'COMMAND',
      'SERVICE',
      'CREATED',
      'STATUS',
      'PORTS',
    ]);
    expect(lines).toHaveLength(2);
    expect(lines.find((line) => line.startsWith('shop-web-1'))).toMatch(
      new RegExp(
        `busybox\\s+"sh -c 'echo web up;…"\\s+web\\s+.* ago\\s+Up .*\\s+0\\.0\\.0\\.0:${port}->80/tcp, \\[::\\]:${port}->80/tcp$`,
      ),
    );
    const [one] = await rows();
    expect(Object.keys(one ?? {}).sort()).toEqual([
      'Command',
      'CreatedAt',
      'ExitCode',
      'Health',
      'ID',
      'Image',
      'Labels',
      'LocalVolumes',
      'Mounts',
      'Name',
      'Names',
      'Networks',
      'Ports',
      'Project',
      'Publishers',
      'RunningFor',
      'Service',
      'Size',
      'State',
      'Status',
    ]);
  });
  test('compose ps -q, --services, --status, --filter, a service, an unknown one', async () => {
    expect((await ok('ps', '-q')).stdout).toMatch(/^([0-9a-f]{64}\n){2}$/);
    expect((await ok('ps', '--services')).stdout.split('\n').sort()).toEqual(['', 'store', 'web']);
    expect((await ok('ps', '-q', '--status', 'exited')).stdout).toBe('');
    expect(
      (await ok('ps', '-q', '--filter', 'status=running', 'web')).stdout.trim().split('\n'),
    ).toHaveLength(1);
    const unknown = await run('ps', 'wbe');
    expect(unknown.code).toBe(1);
    expect(unknown.stderr).toMatch(/CLI_NO_SUCH_SERVICE[\s\S]*did you mean `web`/);
  });
  test('compose port and images', async () => {
    expect((await ok('port', 'web', '80')).stdout).toBe(`0.0.0.0:${port}\n`);
    expect((await ok('images', 'web')).stdout).toMatch(/\nshop-web-1 +busybox +latest +linux\/\S+ +/);
  });
  test('ls, version, config', async () => {
    expect((await ok('ls')).stdout).toMatch(
      /^NAME\s+STATUS\s+CONFIG FILES\nshop\s+running\(2\)\s+\S+compose\.yaml\n$/,
    );
    expect(JSON.parse((await ok('ls', '--format', 'json')).stdout)).toMatchObject([
      { Name: 'shop', Status: 'running(2)' },
    ]);
    expect((await ok('version', '--short')).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
    expect((await ok('config', '--services')).stdout.split('\n').sort()).toEqual(['', 'store', 'web']);
    expect((await run('config', '-o', '/nowhere/out.yaml')).stderr).toMatch(
      /^error CLI_FILE_UNWRITABLE: \/nowhere\/out\.yaml can't be written/,
    );
    expect((await world.run(['version', '-f', 'loud'])).stdout).toBe('loud\n');
    expect((await world.run(['version', '-f', '{{.Client'])).stderr).toContain('CLI_TEMPLATE');
    expect((await world.run(['ps', '-n', 'many'])).code).toBe(3);
  });
  test('top-level images, ps, inspect, info, version', async () => {
    expect((await world.ok(['images'])).stdout).toMatch(
      /^REPOSITORY\s+TAG\s+IMAGE ID\s+CREATED\s+SIZE\nbusybox\s+latest\s+[0-9a-f]{12}\s/,
    );
    expect(
      (await world.ok(['ps', '--format', 'json'])).stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).Names)
        .sort(),
    ).toEqual(['shop-store-1', 'shop-web-1']);
    expect(JSON.parse((await world.ok(['inspect', 'shop-web-1'])).stdout)).toHaveLength(1);
    const none = await world.run(['inspect', 'shop-web-1', 'nobody']);
    expect(none.code).toBe(1);
    expect(JSON.parse(none.stdout)).toHaveLength(1);
    expect(none.stderr).toContain('CLI_NO_SUCH_OBJECT');
    expect((await world.ok(['version'])).stdout).toMatch(/^Flotilla version/);
    expect((await world.run(['nonsense'])).code).toBe(3);
    expect((await run('up', '--nonsense')).code).toBe(3);
    expect((await run('publish')).stderr).toContain('CLI_NOT_YET');
  });
});

describe('exec', () => {
  test.for([
    [0, ['true']],
    [7, ['sh', '-c', 'exit 7']],
    [127, ['no-such-program']],
    [126, ['/etc']],
    [137, ['sh', '-c', 'kill -9 $$']],
  ] as const)('exits with %i like its command', async ([code, command]) => {
    const ran = await run('exec', '-T', 'web', ...command);
    expect(ran.code).toBe(code);
    if (code === 126 || code === 127)
      expect(ran.stderr).toMatch(/^error ENGINE_COMMAND_NOT_FOUND: container shop-web-1: /);
    else expect(ran.stderr).toBe('');
  });
  test('in the background returns immediately, but reports a missing program', async () => {
    const began = await world.run(
      ['compose', 'exec', '-d', 'web', 'sh', '-c', 'sleep 0.3; echo there > /tmp/background; sleep 30'],
      { cwd },
    );
    expect(began).toMatchObject({ code: 0, stdout: '', stderr: '' });
    expect(began.wallMs).toBeLessThan(20_000);
    await eventually(
      () => run('exec', '-T', 'web', 'cat', '/tmp/background'),
      (ran) => ran.stdout === 'there\n',
    );
    for (const args of [
      ['compose', 'exec', '-d', 'web'],
      ['exec', '-d', 'shop-web-1'],
    ]) {
      const failed = await world.run([...args, 'no-such-program'], { cwd });
      expect([failed.code, failed.stderr]).toEqual([
        127,
        expect.stringContaining('ENGINE_COMMAND_NOT_FOUND'),
      ]);
    }
  }, 30_000);
  test('passes on piped input, both outputs, environment, user and directory', async () => {
    const piped = await world.run(['compose', 'exec', '-T', 'web', 'sh', '-c', 'cat; echo err >&2'], {
      cwd,
      input: 'from the pipe',
    });
    expect(piped).toMatchObject({ code: 0, stdout: 'from the pipe', stderr: 'err\n' });
    expect(
      (
        await ok(
          'exec',
          '-T',
          '-e',
          'A=1',
          '-u',
          '65534:12',
          '-w',
          '/tmp',
          'web',
          'sh',
          '-c',
          'echo $A; id -u; id -g; pwd',
        )
      ).stdout,
    ).toBe('1\n65534\n12\n/tmp\n');
    expect((await world.run(['exec', 'shop-web-1', 'echo', 'hello'])).stdout).toBe('hello\n');
    expect((await run('exec', 'store2', 'true')).stderr).toContain('CLI_NO_SUCH_SERVICE');
  });
  test('transfers a megabyte in both directions', async () => {
    const input = 'x'.repeat(1024 * 1024);
    expect((await world.run(['compose', 'exec', '-T', 'web', 'cat'], { cwd, input })).stdout).toBe(
      input,
    );
  });
  test("with a terminal gets the caller's window size", () => {
    const script = spawnSync(
      'script',
      [
        '-qec',
        `stty rows 33 cols 101; ${join(home, 'bin', 'flotilla')} compose exec web sh -c 'tty; until stty size 2>/dev/null | grep "[1-9]"; do sleep 0.05; done; exit 5'`,
        '/dev/null',
      ],
      { cwd, encoding: 'utf8', timeout: 60_000, env: environment(), stdio: ['pipe', 'pipe', 'pipe'] },
    );
    expect(script.stdout).toMatch(/\/dev\/(pts\/\d+|console)[\r\n\0^@]+33 101/);
    expect(script.status).toBe(5);
  });
});

/** The environment of `world.run`, for commands that need a terminal. */
function environment(): NodeJS.ProcessEnv {
  return {
    ...process.env,
    FLOTILLA_ROOT: join(world.dir, 'root'),
    FLOTILLA_RUN: join(world.dir, 'run'),
    FLOTILLA_CONFIG: join(world.dir, 'config.json'),
    HOME: world.dir,
    NO_COLOR: '1',
  };
}

describe('logs', () => {
  test('aligned prefixes, both outputs, --no-log-prefix, -n, -t', async () => {
    const ran = await eventually(
      () => run('logs', 'web'),
      (one) => one.stdout.includes('web up'),
    );
    expect(ran.stdout).toContain('web-1  | web up\n');
    expect(ran.stderr + ran.stdout).toContain('to-err');
    expect((await ok('logs', '--no-log-prefix', 'web')).stdout).toMatch(/^web up\n/);
    expect((await ok('logs', '-n', '0', 'web')).stdout).toBe('');
    expect((await ok('logs', '-t', '--no-log-prefix', 'web')).stdout).toMatch(
      /^\d{4}-\d\d-\d\dT[\d:.]+Z web up/,
    );
    expect((await ok('logs', '--since', '1000', '--until', '1001', 'web')).stdout).toBe('');
    expect((await world.ok(['logs', 'shop-web-1'])).stdout).toContain('web up');
  });
  test('-f ends when the container exits, or with one Ctrl-C', async () => {
    const folder = world.project({
      'compose.yaml':
        'services: {one: {image: busybox, command: [sh, -c, "for i in 1 2 3; do echo tick $$i; sleep 1; done"]}}',
    });
    await world.ok(['compose', 'up', '-d'], { cwd: folder });
    const ended = await world.ok(['compose', 'logs', '-f', '--no-log-prefix'], {
      cwd: folder,
      timeoutMs: 10_000,
    });
    expect(ended.stdout).toBe('tick 1\ntick 2\ntick 3\none-1 exited with code 0\n');
    const following = world.start(['compose', 'logs', '-f', 'web'], { cwd });
    await output(following, 'web up');
    following.kill('SIGINT');
    expect(await exitOf(following)).toBe(130);
    await world.ok(['compose', 'down'], { cwd: folder });
  }, 30_000);
  test('ends quietly if its output is closed', () => {
    const piped = spawnSync(
      'bash',
      ['-c', `set -o pipefail; ${join(home, 'bin', 'flotilla')} compose exec -T web yes | head -1`],
      { cwd, encoding: 'utf8', timeout: 10_000, env: environment() },
    );
    expect(piped.stdout.split('\n')).toHaveLength(2);
    expect(piped.stderr).not.toContain('error');
  });
});

test('stop and start keep the container; restart starts a new process in it', async () => {
  const before = await rows();
  await ok('stop', 'web');
  expect((await rows()).find((row) => row.Service === 'web')).toMatchObject({
    State: 'exited',
    ExitCode: 137,
  });
  expect((await ok('ps', '--services')).stdout).toBe('store\n');
  await ok('start', 'web');
  await ok('restart', '-t', '0');
  expect((await rows()).map((row) => [row.ID, row.State]).sort()).toEqual(
    before.map((row) => [row.ID, 'running']).sort(),
  );
}, 30_000);

describe('images', () => {
  test("a local image for another platform than the service's is not used", async () => {
    const folder = world.project({
      'compose.yaml':
        'name: foreign\nservices: {one: {image: busybox, platform: linux/s390x, command: [uname, -m]}}',
    });
    const refused = await world.run(['compose', 'up', '-d'], { cwd: folder });
    expect(refused.stderr).toContain('ENGINE_IMAGE_PLATFORM');
    expect(refused.code).toBe(1);
    const never = await world.run(['compose', 'up', '-d', '--pull', 'never'], { cwd: folder });
    expect(never.stderr).toContain('DAEMON_IMAGE_NOT_FOUND');
    expect(await rows(folder)).toEqual([]);
  }, 30_000);
  test('a stopped container publishes no ports', async () => {
    const folder = world.project({
      'compose.yaml': `name: quiet\nservices: {one: {image: busybox, command: [sleep, infinity], stop_signal: KILL, ports: ["127.0.0.1::80"]}}`,
    });
    const ports = async (): Promise<unknown> =>
      JSON.parse((await world.ok(['compose', 'ps', '-a', '--format', 'json'], { cwd: folder })).stdout)
        .Ports;
    await world.ok(['compose', 'create'], { cwd: folder });
    expect(await ports()).toBe('');
    await world.ok(['compose', 'start'], { cwd: folder });
    expect(await ports()).toMatch(/^127\.0\.0\.1:\d+->80\/tcp$/);
    await world.ok(['compose', 'stop'], { cwd: folder });
    expect(await ports()).toBe('');
    await world.ok(['compose', 'down'], { cwd: folder });
  }, 30_000);
  test('pull, rmi, rm', async () => {
    expect((await ok('pull', '-q')).stdout).toBe('');
    expect((await world.ok(['pull', '-q', 'debian'])).stdout).toBe('docker.io/library/debian:latest\n');
    expect((await world.ok(['rmi', 'debian'])).stdout).toMatch(/^Untagged: debian/);
    const used = await world.run(['rmi', 'busybox']);
    expect(used.code).toBe(1);
    expect(used.stderr).toContain('ENGINE_IMAGE_IN_USE');
    expect((await world.run(['rmi', 'no-such-image'])).stderr).toMatch(
      /ENGINE_IMAGE_MISSING.*\n {2}hint: flotilla images/,
    );
    expect((await world.run(['rm', 'shop-web-1'])).stderr).toMatch(/RUNNING[\s\S]*hint:/);
  }, 30_000);
  test('config can pin images to their current digests, and write an override file', async () => {
    const folder = world.project({
      'compose.yaml':
        'name: pins\nservices:\n  one: {image: busybox, command: [sleep, infinity]}\n  two: {image: "docker.io/library/busybox:latest"}\n',
      'bad.yaml': 'services:\n  one:\n    image: busybox\n  two:\n    image: no/such\n',
    });
    const config = (...args: readonly string[]): Promise<Ran> =>
      world.run(['compose', ...args], { cwd: folder });
    const pin = /docker\.io\/library\/busybox:latest@sha256:[0-9a-f]{64}/;
    const lock = (await config('config', '--lock-image-digests')).stdout;
    const image = pin.exec(lock)?.[0] ?? '';
    expect(lock).toBe(`services:\n  one:\n    image: ${image}\n  two:\n    image: ${image}\n`);
    expect(
      JSON.parse((await config('config', '--resolve-image-digests', '--format', 'json')).stdout).services
        .one,
    ).toMatchObject({ image, command: ['sleep', 'infinity'] });
    expect((await config('config', '--lock-image-digests', '--images')).stdout).toBe(
      `${image}\n`.repeat(2),
    );
    writeFileSync(join(folder, 'lock.yaml'), lock);
    expect(await config('-f', 'compose.yaml', '-f', 'lock.yaml', 'pull', '-q')).toMatchObject({
      code: 0,
    });
    // No registry is contacted for images that are already pinned.
    expect(
      (await config('-f', 'compose.yaml', '-f', 'lock.yaml', 'config', '--lock-image-digests')).stdout,
    ).toBe(lock.replaceAll(':latest@', '@'));
    expect(await config('-f', 'bad.yaml', 'config', '--resolve-image-digests')).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('bad.yaml:5:5: error ENGINE_PULL_NOT_FOUND'),
    });
    expect(await config('config', '--resolve-image-digests', '--no-interpolate')).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('CLI_USAGE'),
    });
  }, 30_000);
  test('rm removes a service with its last containers, and says if others are replaced', async () => {
    const folder = world.project({
      'compose.yaml':
        'name: wanted\nservices: {one: {image: busybox, command: [sleep, infinity], volumes: [/data], scale: 2}}',
    });
    await world.ok(['compose', 'up', '-d'], { cwd: folder });
    const volumes = JSON.parse((await world.ok(['inspect', 'wanted-one-1'])).stdout)[0].Mounts.map(
      (one: { readonly Name: string }) => one.Name,
    );
    expect(readdirSync(join(world.dir, 'root/engine/volumes'))).toContain(volumes[0]);
    const replaced = await world.ok(['rm', '-fv', 'wanted-one-1']);
    expect(replaced.stdout).toBe('wanted-one-1\n');
    expect(replaced.stderr).toContain(
      'service one of application wanted still needs it, and a new one is created',
    );
    expect(replaced.stderr).toContain('flotilla app stop -p wanted one');
    expect(readdirSync(join(world.dir, 'root/engine/volumes'))).not.toContain(volumes[0]);

    await eventually(
      () => world.ok(['compose', 'ps', '-q'], { cwd: folder }),
      ({ stdout }) => stdout.trim().split('\n').length === 2,
    );
    const ids = (await world.ok(['compose', 'ps', '-aq'], { cwd: folder })).stdout;
    const removed = await world.ok(['rm', '-f', ...ids.trim().split('\n')]);
    expect(removed).toMatchObject({ stdout: ids, stderr: '' });
    // Killed immediately: as PID 1, `sleep` ignores SIGTERM, and would take ten seconds.
    expect(removed.wallMs).toBeLessThan(8_000);
    expect((await world.ok(['compose', 'ps', '-aq'], { cwd: folder })).stdout).toBe('');

    await world.ok(['compose', 'up', '-d', '--scale', 'one=1'], { cwd: folder });
    expect((await world.run(['rm', 'wanted-one-1'])).stderr).toContain('ENGINE_CONTAINER_RUNNING');
    await world.ok(['compose', 'stop', '-t', '0', 'one'], { cwd: folder });
    expect(await world.ok(['rm', 'wanted-one-1'])).toMatchObject({
      stdout: 'wanted-one-1\n',
      stderr: '',
    });
    expect((await world.run(['inspect', 'wanted-one-1'])).code).toBe(1);
    await world.ok(['compose', 'down', '-v', '-t', '0'], { cwd: folder });
  }, 30_000);
});
