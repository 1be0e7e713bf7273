import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Machine } from '../../lab/machine.ts';
import { needDebian } from '../programs.ts';
import type { Extras } from './one-machine.ts';
import { type Command, linesOf, writeFiles } from './release.ts';

const wiki = `
services:
  app:
    image: busybox
    command: [sh, -c, "[ -e /pages/crashed ] || { touch /pages/crashed; exit 7; }; exec sleep 1d"]
    restart: always
    stop_signal: KILL
    volumes: [files:/files, ./pages:/pages, ./wiki.conf:/wiki.conf, "./theme:/theme:ro"]
volumes: { files: {} }
`;

const patiently = { timeout: 90_000, interval: 250 };
let kept: string[];

const inWiki = (command: Command, script: string): Promise<string> =>
  command.ok(['exec', 'wiki-app-1', 'sh', '-c', script]);
const run = (command: Command, machine: Machine, line: string, ...more: string[]): Promise<string> =>
  command.ok([...line.split(' '), ...more], {
    cwd: join(machine.dir, 'wiki'),
    env: { RESTIC_REPOSITORY: join(machine.dir, 'restic'), RESTIC_PASSWORD: 'horse' },
    timeoutMs: 180_000,
  });

/** What 0.4.0 has added: the history, kept volumes and rehearsals. The application has each kind of bind mount. */
export const aftercare: Extras = {
  store: async (old, machine) => {
    await needDebian('restic=restic');
    writeFiles(machine, {
      'wiki/compose.yaml': wiki,
      'wiki/wiki.conf': 'conf\n',
      'wiki/theme/css': 'blue\n',
    });
    await run(old, machine, 'compose up -d');
    await expect.poll(() => run(old, machine, 'status wiki --since 1h'), patiently).toMatch(/code 7/);
    await expect.poll(() => inWiki(old, 'echo removed >/files/f'), patiently).toBe('');
    const schedule = 'backup schedule nightly --application wiki --keep 30 --init --cron';
    await run(old, machine, schedule, '0 0 29 2 *', '--check', 'app: grep saved /files/f /pages/home');
    await run(old, machine, 'compose down -v');
    await run(old, machine, 'compose up -d');
    await inWiki(old, 'echo saved | tee /files/f /pages/home');
    await run(old, machine, 'backup run nightly');
    kept = linesOf(await run(old, machine, 'volume ls --kept -q'));
    expect(kept).toEqual([expect.stringMatching(/^wiki_files\.removed-/)]);
  },
  check: async (old, machine) => {
    const contents = (): Promise<string> =>
      inWiki(old, 'cat /files/f /pages/home /wiki.conf /theme/css');
    await expect.poll(contents, patiently).toBe('saved\nsaved\nconf\nblue\n');
    for (const command of [old, machine]) {
      const status = await run(command, machine, 'status wiki --since 1h');
      expect(status).toMatch(/code 7/);
      expect(status).toMatch(/Last proved restore: .* ago/);
      expect(linesOf(await run(command, machine, 'volume ls --kept -q'))).toEqual(kept);
    }

    const home = join(machine.dir, 'wiki/pages/home');
    writeFileSync(home, 'overwritten\n');
    await run(old, machine, 'compose restore');
    expect(readFileSync(home, 'utf8')).toBe('saved\n');
    await run(old, machine, `volume put-back ${kept[0]}`);
    await expect.poll(contents, patiently).toBe('removed\nsaved\nconf\nblue\n');

    // The schedule still has its check, which now finds nothing.
    await inWiki(old, 'echo other >/pages/home');
    await expect(run(old, machine, 'backup run nightly')).rejects.toThrow(/check|rehears/);
    for (const line of ['backup rm nightly', 'compose down -v']) await run(old, machine, line);
  },
};
