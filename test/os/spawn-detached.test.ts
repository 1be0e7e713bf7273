import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { spawnDetached } from '../../src/os/spawn-detached.ts';
import { readOfProcess } from '../processes.ts';

let dir: string;
let complaintsPath: string;

beforeEach(() => {
  dir = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-away-')));
  complaintsPath = join(dir, 'complaints');
});

afterEach(() => rmSync(dir, { recursive: true, force: true }));

async function shell(
  script: string,
  signal: AbortSignal = AbortSignal.timeout(10_000),
): Promise<string> {
  const away = await spawnDetached(['/bin/sh', '-c', script], {
    environment: { PATH: '/usr/bin:/bin', WORD: 'hello' },
    cwd: dir,
    complaintsPath,
    signal,
  });
  return away.answer;
}

test('the result is the first line on descriptor 3, from a process that has daemonized itself and keeps running', async () => {
  // It runs until its directory is removed after the test.
  const waits = `while [ -d ${dir} ]; do sleep 0.1; done`;
  expect(await shell(`(echo first >&3; echo second >&3; ${waits}) & exit 0`)).toMatch(/^first/);
});

test('it gets the requested environment, directory and file for errors, and no other descriptor', async () => {
  // NOTE: without `$(…)`, for which the shell opens its own pipe. Descriptors above 9 belong to the shell.
  expect(
    await shell(
      `for one in 0 1 2 3 4 5 6 7 8 9; do [ ! -e /proc/$$/fd/$one ] || open="$open $one"; done
       echo "$WORD $PWD$open" >&3
       echo alas >&2`,
    ),
  ).toBe(`hello ${dir} 0 1 2 3`);
  expect(readFileSync(complaintsPath, 'utf8')).toBe('alas\n');
});

test('all signals have their default handling, although Node ignores some', async () => {
  // NOTE: only built-in commands, because a shell may block all signals while it starts a program.
  const script = `while read -r key mask; do case $key in SigBlk: | SigIgn:) all="$all $key $mask" ;; esac
    done </proc/$$/status; echo $all >&3`;
  expect(await shell(script)).toBe('SigBlk: 0000000000000000 SigIgn: 0000000000000000');
});

test('if it exits without a line, the result is empty', async () => {
  expect(await shell('exit 3')).toBe('');
});

test('a missing program is an error that says so', async () => {
  const started = spawnDetached([join(dir, 'nothing')], {
    environment: {},
    cwd: dir,
    complaintsPath,
    signal: AbortSignal.timeout(1_000),
  });
  await expect(started).rejects.toThrow(expect.objectContaining({ code: 'ENOENT' }));
});

test("concurrent starts don't affect each other", async () => {
  const words = Array.from({ length: 20 }, (_, index) => `word${index}`);
  expect(await Promise.all(words.map((word) => shell(`echo ${word} >&3`)))).toEqual(words);
});

test('its first process leaves no zombie, even if it is aborted', async () => {
  await shell('exit 0');
  const reason = new Error('enough');
  await expect(shell('exec sleep 60', AbortSignal.abort(reason))).rejects.toBe(reason);
  // Each thread has children of its own.
  const children = readdirSync('/proc/self/task').flatMap((thread) =>
    readOfProcess('self', `task/${thread}/children`)
      .split(' ')
      .filter((one) => one !== ''),
  );
  const zombies = children.filter((pid) => / Z /.test(readOfProcess(pid, 'stat')));
  expect(zombies).toEqual([]);
});
