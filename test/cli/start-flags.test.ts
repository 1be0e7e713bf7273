import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import { expect, test } from 'vitest';
import { daemonFlags } from '../../src/os/daemon-start.ts';

const path = join(import.meta.dirname, '..', '..', 'bin', 'flotilla');
const launcher = readFileSync(path, 'utf8');

test('Node accepts the compiled code of its own modules with the flags of the command', () => {
  const flags = /exec "\$node" (.*) -- .*flotilla\.cjs/.exec(launcher)?.[1]?.split(' ') ?? [];
  expect(flags).not.toEqual([]);
  const tag = execFileSync(
    process.execPath,
    [...flags, '-p', "require('node:v8').cachedDataVersionTag()"],
    { encoding: 'utf8', env: {} },
  );
  expect(Number(tag)).toBe(cachedDataVersionTag());
});

test('the daemon has the same flags, whether a command or systemd starts it', () => {
  expect(launcher).toContain(`exec "$node" ${daemonFlags.join(' ')} "$home/dist/daemon.js"`);
});

test('another Node.js can be chosen, but not one that is too old', () => {
  const { stderr, status } = spawnSync(path, ['version'], {
    encoding: 'utf8',
    env: { ...process.env, FLOTILLA_NODEJS: '/bin/false' },
  });
  expect(stderr).toBe('flotilla: FLOTILLA_NODEJS (/bin/false) is not Node.js 24 or later\n');
  expect(status).toBe(1);
});
