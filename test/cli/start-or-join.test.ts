import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { startOrJoin } from '../../src/cli/start-or-join.ts';
import { isDaemonStarting } from '../../src/os/daemon-start.ts';
import { lockDataDir } from '../../src/os/data-dir-lock.ts';

const locked = new AppError({ code: 'OS_DAEMON_START', message: 'locked' });

/** Another process has the locks, is a starting daemon, and fails to answer, each until the given second. */
async function meet({
  lockedUntil = Infinity,
  startingUntil = 0,
  silentUntil = Infinity,
  startTakes = 0.2,
}) {
  let [seconds, starts] = [0, 0];
  const clock = {
    nowMs: () => seconds * 1000,
    monotonicMs: () => seconds * 1000,
    sleep: async (ms: number) => void (seconds += ms / 1000),
    after: () => () => undefined,
  };
  const steps = {
    start: async () => {
      const result = seconds < lockedUntil ? locked : null;
      [seconds, starts] = [seconds + startTakes, starts + 1];
      return result;
    },
    isOtherStarting: () => seconds < startingUntil,
    answers: async () => seconds >= silentUntil,
  };
  const error = await startOrJoin(steps, clock).catch((one: unknown) => one);
  return { error, starts, seconds: Math.floor(seconds) };
}

test('a command waits for a daemon that starts slowly, and starts no others meanwhile', async () => {
  expect(await meet({ startingUntil: 90, silentUntil: 90 })).toEqual({ starts: 1, seconds: 90 });
});

test('a command starts its own daemon if the other one dies before it is ready', async () => {
  expect(await meet({ startingUntil: 20, lockedUntil: 20 })).toEqual({ starts: 2, seconds: 20 });
});

test('a command tries again after a killed daemon has exited, even if each try is slow', async () => {
  expect(await meet({ lockedUntil: 1, startTakes: 8 })).toEqual({ starts: 2, seconds: 16 });
});

test('a command gives up soon if another program keeps the locks', async () => {
  expect(await meet({})).toMatchObject({ error: locked, seconds: 5 });
});

test('a command gives up on a daemon that never gets ready', async () => {
  expect(await meet({ startingUntil: Infinity })).toMatchObject({ error: locked, seconds: 605 });
});

test('a daemon is starting while it has the lock and has not written its process ID', () => {
  const dir = mkdtempSync(join(tmpdir(), 'run-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const ended = spawnSync('true').pid;
  expect(isDaemonStarting(dir)).toBe(false);
  for (const name of ['lock', 'daemon.pid']) writeFileSync(join(dir, name), `${ended}\n`);
  expect(isDaemonStarting(dir)).toBe(false);
  onTestFinished(lockDataDir(dir, 'run directory'));
  expect(isDaemonStarting(dir)).toBe(true);
  writeFileSync(join(dir, 'daemon.pid'), `${process.pid}\n`);
  expect(isDaemonStarting(dir)).toBe(false);
});
