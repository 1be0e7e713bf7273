import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { makeWorld } from './world.ts';

const file = (claim: string): string => `
name: app
services:
  a:
    image: busybox
    command: sleep 1d
    stop_signal: KILL
    network_mode: none
    volumes:
      - {type: bind, source: /var/log, target: /logs${claim}}
      - ./linked:/linked
      - ./own:/own
`;

test('a restore puts the files of the system beside their path, unless the mount claims it', async () => {
  await needDebian('restic=restic');
  const world = await makeWorld();
  onTestFinished(() => world.close(), 60_000);
  // This file has its own mounts, so the machine keeps its /var.
  execFileSync('mount', ['-t', 'tmpfs', 'var', '/var']);
  for (const dir of ['/var/log', '/var/tmp']) mkdirSync(dir);
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'repository'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  const cwd = world.project({ 'compose.yaml': file('') });
  symlinkSync('/var/tmp', join(cwd, 'linked'));
  const compose = async (line: string): Promise<string> => {
    const { stdout, stderr } = await world.ok(['compose', ...line.split(' ')], { cwd });
    return stdout + stderr;
  };
  const dirs = ['/var/log', '/var/tmp', join(cwd, 'own')];
  const write = (text: string): void => dirs.forEach((dir) => writeFileSync(join(dir, 'f'), text));
  const read = (where: string[]): string[] => where.map((dir) => readFileSync(join(dir, 'f'), 'utf8'));

  await compose('up -d');
  write('saved');
  expect(await compose('backup --init')).toContain('/var/log belongs to the system');
  write('later');
  mkdirSync('/var/log/other-program');
  expect(await compose('restore')).toMatch(
    /\/var\/tmp belongs to the system and stays.*\/var\/tmp\.restored-[^]*\/var\/log +Unchanged/,
  );
  expect(read(dirs)).toEqual(['later', 'later', 'saved']);
  expect(readdirSync('/var/log')).toEqual(['f', 'other-program']);
  expect(read(globSync('/var/*.*'))).toEqual(['saved', 'saved']);

  writeFileSync(join(cwd, 'compose.yaml'), file(', x-backup: true'));
  await compose('up -d');
  await compose('restore');
  expect(read(dirs)).toEqual(['saved', 'later', 'saved']);
  await compose('down');
}, 180_000);
