import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// Commands for single containers, compared with Docker 28.
let world: World;
useWorld((made) => (world = made));

const outputOf = async (...args: readonly string[]): Promise<string> => (await world.ok(args)).stdout;

test('stop and restart take a signal', { timeout: 60_000 }, async () => {
  const script = 'trap "echo got INT; exit 7" INT; echo ready; while :; do sleep 0.1; done';
  await outputOf('run', '-d', '--name', 'patient', 'busybox', 'sh', '-c', script);
  const isReady = (starts: number): Promise<unknown> =>
    eventually(
      () => outputOf('logs', 'patient'),
      (log) => log.match(/ready/g)?.length === starts,
    );
  await isReady(1);
  expect(await outputOf('stop', '-s', 'INT', 'patient')).toBe('patient\n');
  expect(await outputOf('inspect', '-f', '{{.State.ExitCode}}', 'patient')).toBe('7\n');
  await outputOf('start', 'patient');
  await isReady(2);
  await outputOf('restart', '--signal=SIGINT', 'patient');
  await outputOf('stop', '-s', 'KILL', 'patient');
  expect(await outputOf('inspect', '-f', '{{.State.ExitCode}}', 'patient')).toBe('137\n');
  expect((await outputOf('logs', 'patient')).match(/got INT/g)).toHaveLength(2);
  expect((await world.run(['stop', '-s', 'NONE', 'patient'])).stderr).toContain('invalid signal: NONE');
  await outputOf('rm', 'patient');
});

test('logs prints the bytes that the container wrote', { timeout: 60_000 }, async () => {
  const script = 'printf "a b"; printf "no end" >&2; echo; head -c 40000 /dev/zero | tr "\\0" x';
  await world.run(['run', '--name', 'writer', 'busybox', 'sh', '-c', script]);
  const { stdout, stderr } = await world.ok(['logs', 'writer']);
  expect([stdout, stderr]).toEqual([`a b\n${'x'.repeat(40_000)}`, 'no end']);
  expect(await outputOf('logs', '-t', '-n', '1', 'writer')).toMatch(/^\d{4}-\S+Z x+$/);
  await outputOf('rm', 'writer');
});

test('ps filters by the order of creation, and inspect shows sizes', { timeout: 60_000 }, async () => {
  const script = 'head -c 5000 /dev/zero >/file';
  for (const name of ['one', 'two', 'three'])
    await outputOf('run', '--name', name, 'busybox', 'sh', '-c', script);
  const namesOf = (filter: string): Promise<string> =>
    outputOf('ps', '-a', '--filter', filter, '--format', '{{.Names}}');
  expect(await namesOf('before=two')).toBe('one\n');
  expect(await namesOf('since=one')).toBe('three\ntwo\n');
  expect(await outputOf('inspect', '-s', '-f', '{{.SizeRw}}', 'one')).toBe('5000\n');
  expect(await outputOf('inspect', '-f', '{{.SizeRw}}', 'one')).toBe('<nil>\n');
  await outputOf('rm', 'one', 'two', 'three');
});

test('export writes the files of a container, without its volumes', { timeout: 60_000 }, async () => {
  const script = 'echo new > /made; rm /etc/group; echo kept > /data/file; exec sleep 60';
  await outputOf('run', '-d', '--name', 'source', '-v', '/data', 'busybox', 'sh', '-c', script);
  const file = join(world.dir, 'files.tar');
  const namesIn = async (): Promise<readonly string[]> => {
    await outputOf('export', '-o', file, 'source');
    return execFileSync('tar', ['-tf', file], { encoding: 'utf8' }).split('\n');
  };
  const names = await eventually(namesIn, (found) => found.includes('made'));
  expect(names).toEqual(expect.arrayContaining(['data/', 'etc/passwd']));
  expect(names).not.toContain('data/file');
  expect(names).not.toContain('etc/group');
  await outputOf('stop', '-t', '0', 'source');
  expect(await namesIn()).toEqual(names);
  await outputOf('import', file, 'copy');
  expect(await outputOf('run', '--rm', 'copy', 'cat', '/made')).toBe('new\n');
  await outputOf('rm', '-v', 'source');
  await outputOf('rmi', 'copy');
});

test('the networks host and none are listed, and stay', { timeout: 60_000 }, async () => {
  const names = (await outputOf('network', 'ls', '--filter', 'type=builtin', '-q')).trim().split('\n');
  expect(names).toEqual(expect.arrayContaining(['host', 'none']));
  expect(await outputOf('network', 'inspect', '-f', '{{.Driver}}', ...names)).toContain('host\nnull\n');
  expect((await world.run(['network', 'rm', 'host'])).stderr).toContain("can't be removed");
  await outputOf('network', 'prune', '-f');
  expect(await outputOf('network', 'ls', '--format', '{{.Name}}')).toContain('host\nnone\n');
});

test('commit creates an image from a running container', { timeout: 60_000 }, async () => {
  const script =
    'echo new > /made; ln /made /linked; rm /etc/group; rm -r /home; mkdir /home; echo ready; exec sleep 60';
  const flags = ['-d', '--name', 'origin', '-e', 'GIVEN=1', '--label', 'kind=test'];
  await outputOf('run', ...flags, 'busybox', 'sh', '-c', script);
  await eventually(
    () => outputOf('logs', 'origin'),
    (log) => log === 'ready\n',
  );
  const changes = ['-c', 'CMD ["cat", "/made"]', '-c', 'ENV ADDED=2'];
  const id = await outputOf('commit', '-m', 'as it is', ...changes, 'origin', 'committed:1');
  expect(id).toMatch(/^sha256:[0-9a-f]{64}\n$/);
  expect(await outputOf('inspect', '-f', '{{.State.Status}}', 'origin')).toBe('running\n');
  expect(await outputOf('run', '--rm', 'committed:1')).toBe('new\n');
  const look = 'echo $GIVEN $ADDED; ls /home /etc/group 2>&1; stat -c %h /made';
  expect(await outputOf('run', '--rm', 'committed:1', 'sh', '-c', look)).toMatch(
    /^1 2\nls: \/etc\/group: No such file or directory\n(\/home:\n)?2\n$/,
  );
  const labels = JSON.parse(await outputOf('inspect', '-f', '{{json .Config.Labels}}', 'committed:1'));
  expect(labels).toMatchObject({ kind: 'test' });
  expect(Object.keys(labels).filter((name) => name.startsWith('io.flotilla'))).toEqual([]);
  expect(await outputOf('history', '--format', '{{.Comment}}', 'committed:1')).toMatch(/^as it is\n/);
  expect((await world.run(['commit', '-c', 'RUN true', 'origin'])).stderr).toContain("can't be applied");
  await outputOf('rm', '-f', 'origin');
  await outputOf('rmi', 'committed:1');
});

test('export includes files whose paths are longer than the kernel takes', async () => {
  const name = 'n'.repeat(200);
  const script = `for i in $(seq 25); do mkdir ${name}; cd -P ${name}; done 2>/dev/null; echo deep > file`;
  await outputOf('run', '--name', 'deep', 'busybox', 'sh', '-c', script);
  const cwd = world.project({ 'note.txt': '' });
  await world.ok(['export', '-o', 'deep.tar', 'deep'], { cwd });
  const paths = execFileSync('tar', ['-tf', 'deep.tar'], { cwd, encoding: 'utf8' }).split('\n');
  expect(paths).toContain(`${`${name}/`.repeat(25)}file`);
  await outputOf('rm', 'deep');
});

test("compose commit and export take a service's container", { timeout: 60_000 }, async () => {
  const cwd = world.project({
    'compose.yaml': `
name: source
services: {web: {image: busybox, command: [sh, -c, "echo $$HOSTNAME > /made"], scale: 2}}
`,
  });
  const compose = (...args: readonly string[]) => world.ok(['compose', ...args], { cwd });
  await compose('up');
  await compose('commit', '-c', 'CMD ["cat", "/made"]', '--index', '2', 'web', 'second');
  const id = await outputOf('inspect', '-f', '{{.Config.Hostname}}', 'source-web-2');
  expect(await outputOf('run', '--rm', 'second')).toBe(id);
  await compose('export', '-o', 'web.tar', 'web');
  expect(execFileSync('tar', ['-tf', 'web.tar'], { cwd, encoding: 'utf8' })).toContain('made\n');
  await compose('down');
  await outputOf('rmi', 'second');
});

test(
  'a service by itself has one name, and takes updates at the same time',
  { timeout: 120_000 },
  async () => {
    const flags = ['--init', '--hostname', '{{.Service.Name}}', '--mount', 'source=solo,target=/data'];
    await outputOf(
      'service',
      'create',
      '-q',
      '--name',
      'solo',
      ...flags,
      'busybox:latest',
      'sleep',
      '999',
    );
    const find = async (filter: string): Promise<string> =>
      (await outputOf('ps', '-q', '-f', 'name=solo', '-f', filter)).trim();
    const id = await find('ancestor=busybox');
    expect(await outputOf('exec', id, 'hostname')).toBe('solo\n');
    expect([await find('volume=/data'), await find('ancestor=sh')]).toEqual([id, '']);
    await Promise.all(
      ['A=1', 'B=1'].map((one) => outputOf('service', 'update', '-q', '--env-add', one, 'solo')),
    );
    const format = '{{json .Spec.TaskTemplate.ContainerSpec.Env}}';
    expect(JSON.parse(await outputOf('service', 'inspect', '-f', format, 'solo')).sort()).toEqual([
      'A=1',
      'B=1',
    ]);
    const [task] = (await outputOf('service', 'ps', '-q', 'solo')).split('\n');
    expect(await outputOf('inspect', '-f', '{{.Name}} {{.DesiredState}}', task)).toBe(
      'solo.1 running\n',
    );
    expect((await world.run(['logs', 'solo'])).stderr).toContain('flotilla logs -p solo');
    await outputOf('service', 'rm', 'solo');
  },
);
