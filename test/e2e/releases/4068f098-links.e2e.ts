import { expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import {
  builtRelease,
  type Command,
  commandOf,
  type ReleaseLab,
  upgrade,
  useRelease,
  writeFiles,
} from './release.ts';

let lab: ReleaseLab;
useRelease('4068f098', 1, (opened) => void (lab = opened));

test('data that an admin has linked to another disk with 0.4.0 outlasts two upgrades, a push and a rollback', async () => {
  await needDebian('git=git');
  const [machine] = lab.machines;
  const [disk, linked] = [`${machine.dir}/disk`, `${machine.dir}/root/projects/shop/volumes/db`];
  const ok = (command: Command, line: string): Promise<string> =>
    command.ok(line.split(' '), { timeoutMs: 120_000 });
  const push = (days: number): void => {
    const db = {
      image: 'busybox',
      command: `sleep ${days}d`,
      stop_signal: 'KILL',
      volumes: ['./volumes/db:/data'],
    };
    writeFiles(machine, { 'git/shop/compose.yaml': JSON.stringify({ services: { db } }) });
    const commit = `git -c user.name=a -c user.email=a@shop.test commit -qm ${days}`;
    machine.shell(`cd ${machine.dir}/git/shop && git init -q -b main && git add . && ${commit}`);
  };
  const seen = (): Promise<string> =>
    machine.ok(['exec', 'shop-db-1', 'sh', '-c', 'cat /data/row /proc/1/cmdline']);

  writeFiles(machine, { 'disk/row': 'row\n' });
  push(1);
  machine.shell(`git daemon --detach --export-all --listen=127.0.0.1 --base-path=${machine.dir}/git`);
  const old = lab.oldOn(machine);
  await ok(old, 'info');
  machine.shell(`mkdir -p "$(dirname ${linked})" && ln -s ${disk} ${linked}`);
  for (const line of [
    `permit add shop path=${linked}`,
    'git add shop git://127.0.0.1/shop --poll 0',
    'git logs --follow shop',
  ])
    await ok(old, line);
  const between = commandOf(builtRelease('1640a609'), machine);
  await upgrade(machine, between);
  await ok(between, 'git sync shop');
  await upgrade(machine);

  push(2);
  await ok(machine, 'git sync shop');
  expect(await seen()).toBe('row\nsleep\x002d\0');
  await ok(machine, 'rollback -p shop 1');
  expect(await seen()).toBe('row\nsleep\x001d\0');
  await ok(machine, 'compose -p shop rollback --wait 1');
  expect(await seen()).toBe('row\nsleep\x001d\0');
}, 400_000);

test('a deployment with the command of 0.4.0 gets the override file', async () => {
  const [machine] = lab.machines;
  const web = { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL' };
  writeFiles(machine, {
    'notes/compose.yaml': JSON.stringify({ services: { web } }),
    'override.yaml': 'services: {web: {environment: {OF: override}}}',
  });
  await machine.ok(['override', 'set', 'notes', `${machine.dir}/override.yaml`]);
  const old = commandOf(builtRelease('4068f098'), machine);
  await old.ok(['compose', '-f', `${machine.dir}/notes/compose.yaml`, 'up', '-d']);
  expect(await machine.ok(['exec', 'notes-web-1', 'env'])).toContain('OF=override');
}, 120_000);
