import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { openLab } from '../../lab/lab.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { needDebian } from '../programs.ts';
import { writeFiles } from '../releases/release.ts';

const file = `
services:
  web: {image: busybox, command: sleep 1d, stop_signal: KILL, volumes: ["./data:/data", "./web.conf:/web.conf:ro"]}
`;

test("a restore writes the files that a cluster had mounted as copies, so `up` works in the project's directory", async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  const lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  onTestFinished(() => lab.close(), 60_000);
  const [lost, worker, heir] = lab.machines;
  await startSwarm([lost]);
  await admit(lost, worker, 'worker');
  const cwd = join(lost.dir, 'shop');
  const env = { RESTIC_REPOSITORY: join(lost.dir, '../restic'), RESTIC_PASSWORD: 'horse' };
  writeFiles(lost, { 'shop/compose.yaml': file, 'shop/web.conf': 'conf\n' });
  await lost.ok(['compose', 'up', '-d'], { cwd });
  await lost.ok(['compose', 'backup', '--init'], { cwd, env, timeoutMs: 120_000 });
  for (const machine of [lost, worker]) await machine.powerOff();
  heir.shell(`rm -r ${cwd}`);

  await heir.ok(['compose', '-p', 'shop', 'restore'], { env, timeoutMs: 120_000 });
  await heir.ok(['compose', 'up', '-d'], { cwd });
  expect(await heir.ok(['exec', 'shop-web-1', 'cat', '/web.conf'])).toBe('conf\n');
}, 400_000);
