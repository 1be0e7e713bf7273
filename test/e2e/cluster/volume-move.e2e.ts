import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import { flotilla, type Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { type Ran, runProcess } from '../../run-process.ts';
import { eventually } from '../product/world.ts';

// A manager and two workers. The tests build on each other.
let lab: Lab;
let manager: Machine, second: Machine, third: Machine;

/** `db` counts up in a file, and prints each number once it is written. */
const stack = `
x-common: &common {image: busybox, init: true, restart: always, stop_grace_period: 1s}
services:
  db:
    <<: *common
    command: [sh, -c, 'n=$$(tail -n 1 /data/log); while n=$$((n+1)); do echo $$n >>/data/log; sleep 0.05; done']
    volumes: ["data:/data", /scratch]
    deploy: {placement: {constraints: [node.role==worker]}}
volumes: {data: {}}
`;

/** Each receiving rsync waits while the file `stop-<pass>` exists in its machine's directory. */
function gateRsync(machine: Machine): void {
  const script = `#!/bin/sh
case "$*" in *--server*) pass=none ;; *--checksum*) pass=final ;; *--dry-run*) pass=check ;; *) pass=live ;; esac
while [ -e ${machine.dir}/stop-$pass ]; do touch ${machine.dir}/reached; sleep 0.05; done
exec /usr/bin/rsync "$@"
`;
  machine.shell('mount -t tmpfs sbin /usr/local/sbin');
  machine.shell(`cat >/usr/local/sbin/rsync <<'END'\n${script}END\nchmod +x /usr/local/sbin/rsync`);
}

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, second, third] = lab.machines as [Machine, Machine, Machine];
  for (const one of [second, third]) gateRsync(one);
  await startSwarm([manager, second]);
  await manager.ok(['stack', 'deploy', '--detach=false', '-c', '-', 'app'], { input: stack });
  const token = (await manager.ok(['swarm', 'join-token', '-q', 'worker'])).trim();
  await third.ok(['swarm', 'join', '--token', token, manager.address]);
  await untilReady();
}, 180_000);
afterAll(() => lab.close());

const dataOn = (machine: Machine, name = 'app_data'): string =>
  join(machine.dir, 'root/engine/volumes', name, '_data');
const inDb = (command: string): Promise<string> => manager.ok(['exec', 'app-db-1', 'sh', '-c', command]);
const volumesOn = async (machine: Machine): Promise<string[]> =>
  (await machine.ok(['volume', 'ls', '-q'])).split('\n').filter((one) => one.startsWith('app_'));

function untilReady(): Promise<unknown> {
  return eventually(
    async () => (await manager.run(['node', 'ls', '--format', '{{.Status}}'])).stdout,
    (text) => text === 'Ready\n'.repeat(3),
  );
}

/** It writes on this node, and has every number from 1 to at least `least`. Returns the last one. */
async function expectCounting(machine: Machine, least: number): Promise<number> {
  const lines = await eventually(
    async () =>
      machine
        .shell(`cat ${dataOn(machine)}/log`)
        .trim()
        .split('\n'),
    (all) => all.length > least + 2,
    60_000,
  );
  expect(lines).toEqual(lines.map((_, index) => String(index + 1)));
  return lines.length;
}
const countOn = (machine: Machine): number => Number(machine.shell(`tail -n 1 ${dataOn(machine)}/log`));

/** Starts a move, and returns when the new node is about to make this pass. */
async function moveUntil(to: Machine, pass: string) {
  const [stop, reached] = [join(to.dir, `stop-${pass}`), join(to.dir, 'reached')];
  rmSync(reached, { force: true });
  writeFileSync(stop, '');
  const ended = runProcess(
    () =>
      manager.start(['sh', '-c', `echo $$ >client; exec ${flotilla} volume move app_data ${to.name}`]),
    {},
  );
  let early: Ran | null = null;
  void ended.then((ran) => (early = ran));
  await eventually(async () => existsSync(reached) || early !== null, Boolean);
  expect(early).toBeNull();
  return { ended, resume: () => rmSync(stop) };
}

async function powerOn(machine: Machine): Promise<void> {
  await machine.powerOn();
  if (machine !== manager) gateRsync(machine);
  await machine.run(['info']);
  await untilReady();
}

const describeTree = (machine: Machine, name?: string): string =>
  machine.shell(
    `cd ${dataOn(machine, name)}; find . -printf '%p %y %U:%G %m %T@ %n %l\\n' | grep -v '^./log ' | sort; ` +
      `find tree -type f -exec md5sum {} + | sort; tar --xattrs -cf - tree/owned | grep -ao 'xattr.user.*' || true`,
  );

test('files keep all their properties, also those that change during the copy, and the source stays', async () => {
  await inDb(`echo kept >/scratch/file; chown 70:71 /data; chmod 750 /data; mkdir /data/tree; cd /data/tree
    echo one >owned; chown 70:71 owned; chmod 4750 owned; echo same >a; ln a b; echo split >c; ln c d; ln -s /etc/passwd link
    mkfifo fifo; truncate -s 64M sparse; echo gone >deleted; echo AAAA >sly; touch -d @1000 sly; echo x >'odd name *'`);
  second.shell(
    `${process.execPath} -e "import('${join(import.meta.dirname, '../../../src/os/fd-ops.ts')}').then((os) => ` +
      `os.setXattr(fs.openSync('${dataOn(second)}/tree/owned'), Buffer.from('user.note'), Buffer.from('hello')))"`,
  );
  const { ended, resume } = await moveUntil(third, 'final');
  expect(await manager.ok(['why', 'app_db'])).toContain(
    'is stopped while its data is being moved to node3',
  );
  expect((await manager.run(['volume', 'move', 'app_data', 'node3'])).stderr).toContain(
    'CLUSTER_DATA_BUSY',
  );
  // As if the container had done this last: neither size nor time shows the change of `sly`.
  second.shell(
    `cd ${dataOn(second)}/tree; rm deleted d; echo other >d; echo BBBB >sly; touch -d @1000 sly`,
  );
  const [before, count] = [describeTree(second), countOn(second)];
  expect(before).toContain('xattr.user.note=hello');
  resume();
  const ran = await ended;
  expect(ran, ran.stderr).toMatchObject({ code: 0 });
  expect(describeTree(third)).toBe(before);
  expect(Number(third.shell(`stat -c %b ${dataOn(third)}/tree/sparse`))).toBeLessThan(100);
  await expectCounting(third, count);
  expect(await inDb('cat /scratch/file')).toBe('kept\n');
  const [copy = ''] = await eventually(
    () => volumesOn(second),
    (names) => !names.includes('app_data'),
  );
  expect(ran.stderr).toContain(`flotilla volume rm ${copy}`);
  expect(describeTree(second, copy)).toBe(before);
  await manager.ok(['volume', 'rm', copy]);
  await eventually(
    () => volumesOn(second),
    (names) => names.length === 0,
  );
}, 120_000);

test('run -v and compose run reach the volume from a manager that is drained', async () => {
  await manager.ok(['node', 'update', '--availability', 'drain', 'node1']);
  expect(await manager.ok(['run', '--rm', 'busybox', 'echo', 'here'])).toBe('here\n');
  const run = [
    'run',
    '--rm',
    '-i',
    '-v',
    'app_data:/d',
    'busybox',
    'sh',
    '-c',
    'cat - /d/tree/a; exit 3',
  ];
  expect(await manager.run(run, { input: 'in\n' })).toMatchObject({ code: 3, stdout: 'in\nsame\n' });
  writeFileSync(join(manager.dir, 'compose.yaml'), stack);
  expect(await manager.ok(['compose', '-p', 'app', 'run', '--rm', 'db', 'cat', '/data/tree/a'])).toBe(
    'same\n',
  );
  await eventually(
    () => third.ok(['ps', '-a', '--format', '{{.Names}}']),
    (text) => text === 'app-db-1\n',
  );
}, 120_000);

test.for([
  ['the new node', 'live'],
  ['the client', 'final'],
  ['the former node', 'final'],
  ['the leader', 'check'],
] as const)(
  'if %s is lost in the %s pass, the service goes on where it was',
  { timeout: 120_000 },
  async ([who, pass]) => {
    const { ended, resume } = await moveUntil(second, pass);
    const victim = {
      'the new node': second,
      'the former node': third,
      'the leader': manager,
      'the client': null,
    }[who];
    const count = countOn(third);
    if (victim === null) manager.shell(`kill -9 $(cat ${manager.dir}/client)`);
    else await victim.powerOff();
    resume();
    if (victim !== null) await powerOn(victim);
    expect((await ended).code).not.toBe(0);
    await expectCounting(third, count);
    expect(await volumesOn(second)).toEqual([]);
  },
);

test('a drain moves the volumes, and says that a bind mount stays', async () => {
  const path = join(third.dir, 'files');
  await manager.ok([
    'service',
    'create',
    '--name',
    'files',
    '--constraint',
    'node.hostname==node3',
    '--mount',
    `type=bind,src=${third.dir},dst=/d`,
    'busybox',
    'sleep',
    '900',
  ]);
  expect((await manager.run(['node', 'update', '--move-data', 'node3'])).stderr).toContain(
    'needs --availability drain',
  );
  const count = countOn(third);
  const ran = await manager.run(['node', 'update', '--availability', 'drain', '--move-data', 'node3']);
  expect(ran.code, ran.stderr).toBe(1);
  expect(ran.stderr).toContain(`data stays on node3: ${join(path, '..')} of files`);
  await expectCounting(second, count);
  expect(await inDb('cat /scratch/file')).toBe('kept\n');
}, 120_000);
