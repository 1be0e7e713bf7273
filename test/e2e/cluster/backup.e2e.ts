import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { runProcess } from '../../run-process.ts';
import { eventually } from '../product/world.ts';
import { exported, scheduled, sections, withDatabase } from './backup-page.ts';

// The commands of docs/backup.md and docs/recovery.md, as they are written. The tests build on each other.
const followed = new Set<string>([...withDatabase, scheduled]);

let lab: Lab;
let [first, second, third, fourth]: Machine[] = [];

beforeAll(async () => {
  lab = await openLab({ nodes: 4, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, third, fourth] = lab.machines;
  for (const machine of lab.machines) mountBackups(machine);
});
afterAll(() => lab.close());

/** As if each machine had the same file server, and a copy of the password. */
function mountBackups(machine: Machine | undefined): void {
  const dir = join(first?.dir ?? '', 'mnt');
  machine?.shell(
    `mkdir -p ${dir}; mount --bind ${dir} /mnt; echo secret >${machine.dir}/restic.password`,
  );
}

/** The machines have no systemd. */
const systemctl =
  'systemctl() { pid=$(cat "$FLOTILLA_RUN/daemon.pid"); kill $pid; while [ -e /proc/$pid/exe ]; do sleep 0.05; done; }';

async function shell(machine: Machine | undefined, command: string): Promise<string> {
  if (machine === undefined) throw new Error('the lab has too few machines');
  const ran = await runProcess(
    () => machine.start(['sh', '-ec', `${systemctl}\n${exported}\n${command}`]),
    {
      timeoutMs: 90_000,
    },
  );
  expect(ran, `${machine.name}: ${command}\n${ran.stderr}\n${machine.log(15)}`).toMatchObject({
    code: 0,
  });
  return ran.stdout;
}

/** Runs a section on a machine, and the join command that was printed on the others. `old`: the node OLD. */
async function follow(
  title: string,
  machine: Machine | undefined,
  {
    others = [],
    old = '',
  }: { readonly others?: readonly (Machine | undefined)[]; readonly old?: string } = {},
): Promise<void> {
  let joining = '';
  for (const command of sections.get(title) ?? ['false']) {
    if (command.startsWith('flotilla swarm join '))
      await Promise.all(others.map((one) => shell(one, joining)));
    else if (command === 'flotilla backup recover')
      await shell(machine, `echo y | script -qec '${command}' /dev/null`);
    else
      joining =
        /flotilla swarm join .*/.exec(await shell(machine, command.replace('OLD', old)))?.[0] ?? joining;
  }
  followed.add(title);
}

function stack(version: number, more: string = ''): string {
  const common = 'image: busybox, init: true, stop_grace_period: 0s, restart: always';
  const at = (rule: string): string => `deploy: {placement: {constraints: [node.${rule}]}}`;
  return `
services:
  web:
    {${common}, command: [httpd, -f, -h, /run/secrets], secrets: [word], ports: ["8007:80"], deploy: {replicas: 2}}
  db: {${common}, command: [sleep, "7200"], volumes: ["data:/data"], ${at('role==manager')}}
  files: {${common}, command: [sleep, "730${version}"], volumes: ["files:/data"], ${at('hostname==node2')}}
  ${more === '' ? '' : `${more}: {${common}, command: [sleep, "7400"], ${at('hostname==node3')}}`}
volumes: {data: {}, files: {}}
secrets: {word: {external: true}}
`;
}

async function nodes(manager: Machine | undefined): Promise<readonly string[]> {
  const rows = await manager?.ok([
    'node',
    'ls',
    '--format',
    '{{.Hostname}} {{.Status}} {{.ManagerStatus}}',
  ]);
  return (rows ?? '')
    .trim()
    .split('\n')
    .map((row) => row.trim())
    .sort();
}

const untilNodes = (manager: Machine | undefined, wanted: readonly string[]): Promise<unknown> =>
  eventually(
    () => nodes(manager),
    (rows) => rows.join() === wanted.join(),
  );
const pids = (machine: Machine | undefined, pattern: string): string =>
  machine?.shell(`pgrep -f '^${pattern}' || true`) ?? '';
const answer = (machine: Machine | undefined): string =>
  machine?.shell(`curl -s -m 1 http://${machine.address}:8007/word || true`) ?? '';

function copy(name: string, source: Machine | undefined, target: Machine | undefined): void {
  copyFileSync(join(source?.dir ?? '', name), join(target?.dir ?? '', name));
}

async function lostNode(hostname: string): Promise<string> {
  const rows = await first?.ok(['node', 'ls', '--format', '{{.ID}} {{.Hostname}} {{.Status}}']);
  return new RegExp(`(\\w+) ${hostname} Down`).exec(rows ?? '')?.[1] ?? '';
}

const untilVoters = (manager: Machine | undefined, count: number): Promise<unknown> =>
  eventually(
    async () => (await manager?.run(['store', 'members']))?.stdout ?? '',
    (text) => text.split('voter').length === count + 1,
  );

/** A new machine with the same address and hostname. */
async function replace(machine: Machine | undefined): Promise<void> {
  await machine?.powerOff();
  rmSync(join(machine?.dir ?? '', 'root'), { recursive: true });
  mkdirSync(join(machine?.dir ?? '', 'root'));
  await machine?.powerOn();
  mountBackups(machine);
}

test('a backup is made, and the cluster changes afterwards', async () => {
  await first?.ok(['swarm', 'init']);
  await admit(first, second, 'worker');
  await first?.ok(['secret', 'create', 'word', '-'], { input: 'hidden' });
  writeFileSync(join(first?.dir ?? '', 'stack.yaml'), stack(1));
  await shell(first, 'flotilla stack deploy --detach=false -c stack.yaml app');
  await shell(first, `flotilla exec app-db-1 sh -c 'echo rows > /data/file; chown 70 /data/file'`);
  await shell(first, `flotilla exec app-files-1 sh -c 'echo pictures > /data/file'`);
  await follow('Make a backup', first);
  await follow('Back up a volume', first);
  await shell(first, 'flotilla volume backup app_files');
  await admit(first, third, 'worker');
  writeFileSync(join(first?.dir ?? '', 'stack.yaml'), stack(2, 'later'));
  await shell(first, 'flotilla stack deploy --detach=false -c stack.yaml app');
}, 120_000);

test('surviving workers keep their IDs, containers and volumes, also those from after the backup', async () => {
  const running = (): readonly string[] => [
    pids(second, 'sleep 7302'),
    pids(second, 'httpd'),
    pids(third, 'sleep 7400'),
  ];
  const before = running();
  expect(before).not.toContain('');
  const ids = (await first?.ok(['node', 'ls', '-q']))?.trim().split('\n') ?? [];
  await first?.powerOff();
  copy('swarm.backup', first, fourth);
  await follow('Restore with surviving workers', fourth, { others: [second, third] });
  expect((await fourth?.ok(['node', 'ls', '-q']))?.split('\n')).toEqual(expect.arrayContaining(ids));
  expect(await fourth?.ok(['exec', 'app-files-1', 'cat', '/data/file'])).toBe('pictures\n');
  await eventually(
    () => answer(fourth),
    (text) => text === 'hidden',
  );
  expect(await fourth?.ok(['exec', 'app-later-1', 'wget', '-qO-', 'http://web/word'])).toBe('hidden');
  expect(running()).toEqual(before);
}, 120_000);

test('an old manager that comes back is reported on both sides, and joins as a worker with its data', async () => {
  const before = [pids(second, 'sleep 7302'), pids(third, 'sleep 7400')];
  await first?.powerOn();
  for (const machine of [first, fourth])
    await eventually(
      async () => (await machine?.run(['node', 'ls']))?.stderr ?? '',
      (text) => text.includes('DAEMON_CLUSTER_SPLIT'),
    );
  await admit(fourth, first, 'worker');
  await untilNodes(fourth, ['node1 Ready', 'node2 Ready', 'node3 Ready', 'node4 Ready Leader']);
  expect(first?.shell('cat "$FLOTILLA_ROOT"/set-aside-store-*/identity.json')).toContain(
    '"incarnation": 1,',
  );
  await eventually(
    async () => (await fourth?.run(['exec', 'app-db-1', 'cat', '/data/file']))?.stdout,
    (text) => text === 'rows\n',
  );
  expect([pids(second, 'sleep 7302'), pids(third, 'sleep 7400')]).toEqual(before);
}, 120_000);

test('a manager that had joined continues alone when the other is lost', async () => {
  await fourth?.ok(['node', 'promote', 'node2']);
  await untilVoters(second, 2);
  await fourth?.powerOff();
  const backup = await second?.run(['store', 'backup', 'last.backup']);
  expect(backup).toMatchObject({ code: 0, stderr: expect.stringContaining('may be outdated') });
  await follow('Most managers are lost', second);
  await untilNodes(second, ['node1 Ready', 'node2 Ready Leader', 'node3 Ready', 'node4 Down']);
}, 120_000);

test('on the same machine, a running daemon and its store are refused, and then its containers are kept', async () => {
  await second?.ok(['store', 'backup', 'swarm.backup']);
  const before = pids(second, 'sleep 7302');
  const restore = ['store', 'restore', 'swarm.backup'];
  expect((await second?.run(restore))?.stderr).toContain('the daemon is running');
  await shell(second, 'systemctl stop flotilla');
  expect((await second?.run(restore))?.stderr).toContain('flotilla store recover --rejoin');
  await second?.ok(['info']);
  await follow('Restore on the same machine', second);
  await untilNodes(second, ['node1 Ready', 'node2 Ready Leader', 'node3 Ready', 'node4 Down']);
  expect(await second?.ok(['exec', 'app-files-1', 'cat', '/data/file'])).toBe('pictures\n');
  expect(pids(second, 'sleep 7302')).toBe(before);
}, 120_000);

test('on new machines, services without data start, and the others wait', async () => {
  await Promise.all([replace(first), second?.powerOff(), third?.powerOff(), replace(fourth)]);
  const startMs = performance.now();
  await follow('Restore on new machines', first, { others: [fourth] });
  for (const machine of [first, fourth])
    await eventually(
      () => answer(machine),
      (text) => text === 'hidden',
      60_000,
    );
  process.stdout.write(
    `services answer ${Math.round(performance.now() - startMs)} ms after the restore\n`,
  );
  expect(await nodes(first)).toEqual(['node1 Down', 'node1 Ready Leader', 'node2 Down', 'node4 Ready']);
  expect(await first?.ok(['why', 'app_db'])).toContain('node rm --force');
  expect([first, fourth].map((one) => pids(one, 'sleep 7'))).toEqual(['', '']);
}, 120_000);

test('a volume is filled from its copy before its service starts', async () => {
  await follow('Data on a lost machine', first, { old: await lostNode('node1') });
  expect(
    await first?.ok(['exec', 'app-db-1', 'sh', '-c', 'cat /data/file; stat -c %u /data/file']),
  ).toBe('rows\n70\n');
}, 120_000);

test('a new machine with the name and the data of a lost worker takes its place', async () => {
  await replace(second);
  await follow('Replace a lost worker', second);
  await admit(first, second, 'worker');
  await first?.ok(['node', 'rm', '--force', await lostNode('node2')]);
  await eventually(
    async () => (await first?.run(['exec', 'app-files-1', 'cat', '/data/file']))?.stdout,
    (text) => text === 'pictures\n',
  );
}, 120_000);

test('a manager whose store was set aside creates no other one, and becomes a manager again', async () => {
  await first?.ok(['node', 'promote', 'node2', 'node4']);
  await untilVoters(first, 3);
  await shell(first, 'systemctl stop flotilla; flotilla store recover --rejoin');
  expect((await first?.run(['node', 'ls']))?.stderr).toContain('DAEMON_NOT_MANAGER');
  await second?.ok(['node', 'demote', 'node1']);
  await untilVoters(second, 2);
  await second?.ok(['node', 'promote', 'node1']);
  await untilVoters(first, 3);
}, 120_000);

test('after the loss of all machines, the volume comes back from the repository of its schedule', async () => {
  await shell(first, `flotilla exec app-db-1 sh -c 'echo newer > /data/file'`);
  await follow('Reading backups back', first);
  await shell(first, 'rm swarm.backup; flotilla store backup swarm.backup');
  await Promise.all([replace(first), second?.powerOff(), fourth?.powerOff()]);
  await follow('All machines are lost', first);
  expect(await nodes(first)).toEqual(['node1 Ready Leader']);
  expect(first?.shell('cat "$FLOTILLA_ROOT"/engine/volumes/app_data/_data/file')).toBe('newer\n');
  expect(await first?.ok(['backup', 'ls'])).not.toContain('paused');
}, 240_000);

test('the page has no other commands', () => {
  const withCommands = [...sections].filter(([, commands]) => commands.length > 0);
  expect(withCommands.map(([title]) => title).sort()).toEqual([...followed].sort());
});
