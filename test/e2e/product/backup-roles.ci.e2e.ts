import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { makeWorld } from './world.ts';

const shop = ['compose', '-p', 'shop'];
const file = `
name: shop
services:
  web: {image: busybox, command: sleep 1d, stop_grace_period: 0s, network_mode: none, volumes: ["./uploads:/uploads"]}`;

test('a deployer only reaches its own application and permitted places', async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  const world = await makeWorld();
  onTestFinished(async () => {
    await world.run([...shop, 'down', '-v']);
    await world.close();
  });
  const [dir, repository] = [world.project({ 'compose.yaml': file }), join(world.dir, 'repository')];
  world.setEnv('RESTIC_REPOSITORY', repository);
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  await world.ok(['compose', 'up', '-d'], { cwd: dir });
  await world.ok([
    'backup',
    'schedule',
    'nightly',
    '--cron',
    '0 3 1 6 *',
    '--application',
    'shop',
    '--init',
  ]);
  await world.ok(['backup', 'run', 'nightly']);
  const { stdout } = await world.ok([
    'user',
    'create',
    'dana',
    '--role',
    'deployer',
    '--project',
    'shop',
  ]);
  const refusal = async (...args: string[]): Promise<string> => {
    world.setEnv('FLOTILLA_ACCESS_TOKEN', /FLTKU\S+/.exec(stdout)?.[0]);
    const ran = await world.run(args);
    world.setEnv('FLOTILLA_ACCESS_TOKEN', undefined);
    return ran.code === 0 ? '' : ran.stderr;
  };
  expect(await refusal(...shop, 'backups')).toContain(`permit add shop repository=${repository}`);
  expect(await refusal(...shop, 'backups', '--repo', '')).toBe('');
  expect(await refusal('compose', '-p', 'copy', 'restore', '--from', 'shop')).toContain(
    'no access to the project copy',
  );
  for (const verb of ['backup', 'restore'])
    expect(await refusal(...shop, verb, '--repo', '')).toContain(
      `may not use the host's path ${dir}/uploads`,
    );
  // The only storage is the default, but just for an admin.
  await world.ok(['backup', 'storage', 'add', 'only']);
  await world.ok(['backup', 'rm', 'nightly']);
  world.setEnv('RESTIC_REPOSITORY', undefined);
  expect((await world.ok([...shop, 'backups'])).stdout).toContain('nightly');
  expect(await refusal(...shop, 'backups')).toContain('shop has no backup schedule');
  await world.ok(['backup', 'schedule', 'plain', '-p', 'shop']);
  const listed = (await world.ok(['backup', 'ls'])).stdout;
  for (const text of ['0 3 * * *', repository]) expect(listed).toContain(text);
});
