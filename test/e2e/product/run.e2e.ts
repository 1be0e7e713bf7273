import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import { eventually, type Ran, type World } from './world.ts';

// Containers without a compose file, as in a beginner's tutorial.
let world: World;
useWorld((made) => (world = made));

const port = 20_000;
const names = async (...more: readonly string[]): Promise<string> =>
  (await world.ok(['ps', '-a', '--format', '{{.Names}} {{.State}}', ...more])).stdout;
const outcome = ({ code, stdout }: Ran): readonly unknown[] => [code, stdout];

describe('flotilla run', { timeout: 120_000 }, () => {
  test('passes on output, errors and the exit code, and --rm leaves nothing behind', async () => {
    const script = 'echo out; echo err >&2; exit 7';
    const ran = await world.run(['run', '--rm', 'busybox', 'sh', '-c', script]);
    expect(ran).toMatchObject({ code: 7, stdout: 'out\n', stderr: 'err\n' });
    expect(await names()).toBe('');
    for (const word of ['one', 'two', 'three'])
      expect(await world.run(['run', '--rm', '--name', 'again', 'busybox', 'echo', word])).toMatchObject(
        { code: 0, stdout: `${word}\n` },
      );
  });

  test('passes input to the program byte by byte, and its end', async () => {
    const bytes = randomBytes(300_000).toString('base64');
    const ran = await world.ok(['run', '-i', '--rm', 'busybox', 'cat'], { input: bytes });
    expect(ran.stdout).toBe(bytes);
  });

  test('prints all output of a program that leaves its input unread', async () => {
    const input = 'unread\n'.repeat(1_000_000);
    const script = 'read first; seq 100000; echo last >&2; exit 3';
    for (let round = 0; round < 5; round += 1) {
      const ran = await world.run(['run', '-i', '--rm', 'busybox', 'sh', '-c', script], { input });
      expect([ran.code, ran.stdout.split('\n').length, ran.stderr]).toEqual([3, 100_001, 'last\n']);
    }
  });

  test("has Docker's exit codes if nothing could run, and leaves nothing behind", async () => {
    const missing = await world.run(['run', 'busybox', 'no-such-program']);
    expect([missing.code, missing.stderr]).toEqual([127, expect.stringContaining('no-such-program')]);
    const denied = await world.run(['run', 'busybox', '/etc/passwd']);
    expect(denied.code).toBe(126);
    const refused = await world.run(['run', '--blkio-weight', '5', 'busybox']);
    expect([refused.code, refused.stderr]).toEqual([125, expect.stringContaining('--cpus')]);
    expect(await names()).toBe('');
  });

  test("explains failures without a compose file's keys", async () => {
    const failed = await Promise.all(
      [
        ['busybox', 'no-such-program'],
        ['--mount', 'type=bind,src=/nofile,dst=/m', 'busybox'],
        ['--network', 'nonet', 'busybox'],
      ].map((words) => world.run(['run', ...words])),
    );
    const texts = failed.map((one) => one.stderr);
    expect(texts[1]).toContain("/nofile does not exist, so it can't be mounted on /m");
    expect(texts[2]).toContain('network nonet not found');
    expect(texts.join('')).not.toMatch(/service|create_host_path|external|entrypoint:/);
  });

  test.for([
    ['it was started with', 'busybox', ['-v', '/data']],
    ['its image declares', 'keeper', []],
  ] as const)('--volumes-from mounts the volumes that %s', async ([, image, flags]) => {
    if (image === 'keeper')
      await world.ok(['build', '-q', '-t', image, '-'], { input: 'FROM busybox\nVOLUME /data\n' });
    const script = 'echo kept > /data/file; sleep 1000';
    await world.ok(['run', '-d', '--name', 'data', ...flags, image, 'sh', '-c', script]);
    await eventually(
      async () =>
        await world.run(['run', '--rm', '--volumes-from', 'data', 'busybox', 'cat', '/data/file']),
      ({ stdout }) => stdout === 'kept\n',
      20_000,
    );
    const paths = ['inspect', '-f', '{{range .Mounts}}{{.Destination}}{{end}}', 'data'];
    expect((await world.ok(paths)).stdout).toBe('/data\n');
    await world.ok(['rm', '-f', '-v', 'data']);
    await world.ok(['rm', '-f', 'data']);
  });

  test('joins the network and the processes of another container, to look into it', async () => {
    const { stdout: id } = await world.ok(['run', '-d', '--name', 'site', 'busybox', 'sleep', '1000']);
    const join = (text: string): readonly string[] => [
      ...['run', '--rm', '--network', `container:${text}`, '--pid', `container:${text}`],
      ...['busybox', 'sh', '-c', 'hostname; ps | grep -c "[s]leep 1000"'],
    ];
    for (const text of ['site', id.slice(0, 12)])
      expect((await world.ok(join(text))).stdout).toBe(`${id.slice(0, 12)}\n1\n`);
    expect(await world.run(join('nosuch'))).toMatchObject({
      code: 125,
      stderr: expect.stringContaining('no such container: nosuch'),
    });
    await world.ok(['rm', '-f', 'site']);
  });

  test('applies environment, mounts, user and limits', async () => {
    const dir = join(world.dir, 'shared');
    mkdirSync(dir);
    writeFileSync(join(dir, 'variables'), 'FROM_FILE=file\n# nothing\nPASSED\n');
    const script =
      'echo $A $FROM_FILE $PASSED $(id -u) $(hostname) $(pwd); cat /in/variables | wc -l; ulimit -n';
    const flags = ['-e', 'A=a', '--env-file', 'shared/variables', '-v', './shared:/in:ro', '-u', '12'];
    const more = [
      '-h',
      'box',
      '-w',
      '/tmp',
      '--ulimit',
      'nofile=77',
      '--read-only',
      '--rm',
      '--pids-limit=-1',
    ];
    const ran = await world.ok(['run', ...flags, ...more, 'busybox', 'sh', '-c', script], {
      env: { PASSED: 'passed' },
    });
    expect(ran.stdout).toBe('a file passed 12 box /tmp\n3\n77\n');
  });

  test('keeps a background container through stops, a rename, and restarts of the daemon and the machine', async () => {
    const script = 'echo $RANDOM > /tmp/index.html; exec httpd -f -p 80 -h /tmp';
    const page = async (): Promise<string> => await (await fetch(`http://127.0.0.1:${port}/`)).text();
    const flags = ['-d', '--init', '--name', 'web', '-p', `${port}:80`, '--restart', 'unless-stopped'];
    const { stdout: id } = await world.ok(['run', ...flags, 'busybox', 'sh', '-c', script]);
    expect(id).toMatch(/^[0-9a-f]{64}\n$/);
    expect(await page()).toMatch(/^\d+\n$/);
    expect((await world.run(['run', '--name', 'web', 'busybox'])).stderr).toContain(
      'CLUSTER_NAME_IN_USE',
    );
    expect((await world.ok(['compose', 'ls', '-a', '-q'])).stdout).toBe('');

    await world.ok(['stop', 'web']);
    expect(await names()).toBe('web exited\n');
    await world.ok(['start', 'web']);
    await world.ok(['rename', 'web', 'site']);
    expect(await names()).toBe('site running\n');
    const reached = await world.ok(['run', '--rm', 'busybox', 'wget', '-qO-', 'http://site']);
    expect(reached.stdout).toBe(await page());

    await world.killDaemon();
    expect(await page()).toBe(reached.stdout);
    await world.ok(['restart', 'site']);
    await world.reboot();
    await world.ok(['ps']);
    await eventually(names, (now) => now === 'site running\n', 20_000);
    await eventually(
      () => page().catch(() => ''),
      (text) => text !== '',
    );

    const waiting = world.run(['wait', 'site']);
    await world.ok(['kill', 'site']);
    expect(outcome(await waiting)).toEqual([0, '137\n']);
    // It was killed by a command, so its policy does not restart it.
    expect(await names()).toBe('site exited\n');
    await world.ok(['rm', 'site']);
    expect(await names()).toBe('');
  });

  test('`update` changes the limits and the restart policy of a container, and keeps its process', async () => {
    await world.ok(['run', '-d', '--name', 'kept', '--restart', 'always', 'busybox', 'sleep', '600']);
    const inspected = async (): Promise<string> => {
      const format = '{{.HostConfig.RestartPolicy.Name}} {{.HostConfig.Memory}} {{.State.Pid}}';
      return (await world.ok(['inspect', '-f', format, 'kept'])).stdout;
    };
    const pid = (await inspected()).trim().split(' ').at(-1);
    expect((await world.ok(['update', '--restart', 'no', '-m', '64m', 'kept'])).stdout).toBe('kept\n');
    await eventually(inspected, (text) => text === `no 67108864 ${pid}\n`);
    await world.ok(['rm', '-f', 'kept']);
  });

  test('create creates a container that `start -ai` runs later', async () => {
    await world.ok(['create', '-i', '--name', 'later', 'busybox', 'sh', '-c', 'read x; echo "got $x"']);
    expect(await names()).toBe('later created\n');
    const ran = await world.ok(['start', '-ai', 'later'], { input: 'this\n' });
    expect(ran.stdout).toBe('got this\n');
    await world.ok(['rm', 'later']);
  });

  test('one of several replicas can be stopped alone', async () => {
    const cwd = world.project({
      'compose.yaml':
        'name: many\nservices: {a: {image: busybox, command: sleep 99, init: true, scale: 2}}',
    });
    await world.ok(['compose', 'up', '-d'], { cwd });
    await world.ok(['stop', 'many-a-1']);
    expect((await world.ok(['compose', 'ps', '--format', '{{.Name}}'], { cwd })).stdout).toBe(
      'many-a-2\n',
    );
    await world.ok(['compose', 'down', '-t', '0'], { cwd });
  });
});
