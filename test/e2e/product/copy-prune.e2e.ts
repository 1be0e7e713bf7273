import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => (world = made));

test(
  "cp copies files and directories in both directions, by Docker's rules",
  { timeout: 120_000 },
  async () => {
    const dir = join(world.dir, 'files');
    mkdirSync(join(dir, 'tree', 'deep'), { recursive: true });
    writeFileSync(join(dir, 'one'), 'one\n');
    writeFileSync(join(dir, 'tree', 'deep', 'two'), 'two\n');
    const inside = async (script: string): Promise<string> =>
      (await world.ok(['exec', 'box', 'sh', '-c', script])).stdout;
    const cp = (...args: readonly string[]) => world.ok(['cp', ...args], { cwd: dir });
    await world.ok([
      'run',
      '-d',
      '--init',
      '--name',
      'box',
      '-v',
      'kept:/kept',
      'busybox',
      'sleep',
      '999',
    ]);

    expect((await cp('one', 'box:/tmp')).stderr).toBe('');
    await cp('-q', 'one', 'box:/kept/renamed');
    await cp('tree', 'box:/tmp');
    await cp('tree', 'box:/tmp/new');
    await cp('tree/.', 'box:/kept');
    const found = await inside(
      'cat /tmp/one; cd /; find kept tmp/tree tmp/new -type f | sort; stat -c %u tmp/one',
    );
    expect(found).toBe('one\nkept/deep/two\nkept/renamed\ntmp/new/deep/two\ntmp/tree/deep/two\n0\n');

    await cp('box:/tmp/tree', 'back');
    await cp('box:/kept/renamed', '.');
    expect(readFileSync(join(dir, 'back', 'deep', 'two'), 'utf8')).toBe('two\n');
    expect(readFileSync(join(dir, 'renamed'), 'utf8')).toBe('one\n');
    // A user of the container can't leave a program that runs as root on the host.
    await inside('echo > /tmp/tool; chown 1000:1000 /tmp/tool; chmod 6775 /tmp/tool');
    await cp('box:/tmp/tool', 'tool');
    await cp('-a', 'box:/tmp/tool', 'owned');
    const facts = ['tool', 'owned'].map((name) => statSync(join(dir, name)));
    expect(facts.map(({ uid, mode }) => [uid, (mode % 0o10000).toString(8)])).toEqual([
      [0, '775'],
      [1000, '6775'],
    ]);
    // Links in a container are resolved inside the container.
    await inside('ln -s /etc/hostname /tmp/link; ln -s / /tmp/root');
    await cp('-L', 'box:/tmp/link', 'hostname');
    expect(readFileSync(join(dir, 'hostname'), 'utf8')).toBe(await inside('hostname'));
    await cp('one', 'box:/tmp/root/tmp/through');
    expect(await inside('cat /tmp/through')).toBe('one\n');
    // The last link of a target is followed, and only files are overwritten.
    await inside('ln -s later /tmp/dangling; mkfifo /tmp/pipe');
    await cp('one', 'box:/tmp/dangling');
    expect(await inside('readlink /tmp/dangling; cat /tmp/later')).toBe('later\none\n');
    const refused = await world.run(['cp', 'one', 'box:/tmp/pipe'], { cwd: dir });
    expect(refused.stderr).toContain('/tmp/pipe is neither a directory nor a regular file');

    const missing = await world.run(['cp', 'one', 'box:/no/such/place'], { cwd: dir });
    expect([missing.code, missing.stderr]).toEqual([1, expect.stringContaining('CLI_COPY_TARGET')]);
    await world.ok(['stop', '-t', '0', 'box']);
    await cp('box:/tmp/one', 'again');
    expect(readFileSync(join(dir, 'again'), 'utf8')).toBe('one\n');
    await cp('box:/kept/renamed', 'x');
    expect(existsSync(join(dir, 'x'))).toBe(true);
    await world.ok(['rm', 'box']);
    await world.ok(['volume', 'rm', 'kept']);
  },
);

test(
  'system prune removes unused objects, and nothing that an application needs',
  { timeout: 120_000 },
  async () => {
    const cwd = world.project({
      'compose.yaml':
        'name: app\nservices: {job: {image: busybox, command: "true"}, web: {image: busybox, command: sleep 99, init: true}}',
    });
    await world.ok(['compose', 'up', '-d'], { cwd });
    await world.ok(['compose', 'stop', '-t', '0', 'web'], { cwd });
    await world.ok(['run', '--name', 'over', 'busybox', 'true']);
    await world.ok(['network', 'create', 'idle']);
    for (const input of ['', 'n\n', 'echo yes\n'])
      expect((await world.run(['system', 'prune'], { input })).stderr).toContain('add --force');
    const { stdout } = await world.ok(['system', 'prune'], { input: 'y\n'.repeat(100_000) });
    expect(stdout).toMatch(/^Deleted Containers:\n[0-9a-f]{64}\n\nDeleted Networks:\n/);
    expect(stdout).toMatch(/\nidle\n[^]*Total reclaimed space: /);
    expect((await world.ok(['network', 'ls', '--format', '{{.Name}}'])).stdout).toMatch(/^bridge$/m);
    expect((await world.ok(['ps', '-a', '--format', '{{.Names}}'])).stdout.split('\n').sort()).toEqual([
      '',
      'app-job-1',
      'app-web-1',
    ]);
    await world.ok(['compose', 'rm', 'job'], { cwd, input: 'y' });
    expect((await world.ok(['ps', '-a', '--format', '{{.Names}}'])).stdout).toBe('app-web-1\n');
    await world.ok(['compose', 'down', '-t', '0'], { cwd });
  },
);
