import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually, makeWorld, type Ran, type World } from './world.ts';

// The logs of several services (docker compose logs): all of them, the last lines, a period, and new lines.
let world: World;
let cwd: string;
const talks = (name: string): string =>
  `{image: busybox, stop_signal: KILL, command: [sh, -c, "for i in 1 2 3 4 5; do echo ${name} $$i; done; echo ${name} err >&2; while [ ! -e /go/on ]; do sleep 0.05; done; for i in 6 7; do echo ${name} $$i; done; while [ ! -e /go/end ]; do sleep 0.05; done"], volumes: ["./go:/go:ro"]}`;
beforeAll(async () => {
  world = await makeWorld();
  cwd = world.project({
    'go/.keep': '',
    'compose.yaml': `services:\n  one: ${talks('one')}\n  longer-name: ${talks('two')}\n  twins: {image: busybox, command: [echo, twin], scale: 2}\n`,
  });
  await world.ok(['compose', 'up', '-d'], { cwd });
  await eventually(
    () => world.ok(['compose', 'logs'], { cwd }),
    (ran) =>
      (ran.stdout + ran.stderr).match(/err/g)?.length === 2 && ran.stdout.match(/twin\n/g)?.length === 2,
  );
}, 60_000);
afterAll(async () => {
  expect(await world.close()).toEqual([]);
}, 60_000);

const logs = (...args: string[]): Promise<Ran> => world.ok(['compose', 'logs', ...args], { cwd });
const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');

describe('existing output', () => {
  test('all services, with aligned prefixes, on standard output and sorted by time', async () => {
    const ran = await logs();
    expect(linesOf(ran.stdout).filter((line) => /one|two/.test(line))).toHaveLength(12);
    expect(ran.stdout).toContain('one-1          | one 1\n');
    expect(ran.stdout).toContain('longer-name-1  | two 5\n');
    expect(ran.stdout).toContain('longer-name-1  | two err\n');
    expect(ran.stderr).toBe('');
    const times = linesOf((await logs('-t', '--no-log-prefix')).stdout).map(
      (line) => line.split(' ')[0],
    );
    expect(times).toEqual(times.toSorted());
    expect(linesOf((await logs('twins')).stdout).sort()).toEqual(['twins-1  | twin', 'twins-2  | twin']);
    expect(linesOf((await logs('--index', '2', 'twins')).stdout)).toEqual(['twins-2  | twin']);
  });
  test('--tail prints the last lines of each container', async () => {
    const ran = await logs('--tail', '2', 'one', 'longer-name');
    expect(
      linesOf(ran.stdout + ran.stderr)
        .map((line) => line.replace(/^.*\| /, ''))
        .sort(),
    ).toEqual(['one 5', 'one err', 'two 5', 'two err']);
    expect((await logs('-n', '0')).stdout).toBe('');
    expect(linesOf((await logs('--tail', 'all', 'one')).stdout)).toHaveLength(6);
    expect(linesOf((await logs('--tail', '1000000', 'one')).stdout)).toHaveLength(6);
  });
  test('-t prints times; --since and --until select a period by time, UNIX time or age', async () => {
    const stamped = linesOf((await logs('-t', '--no-log-prefix', 'one')).stdout);
    expect(
      stamped.every((line) => /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z one (\d|err)$/.test(line)),
    ).toBe(true);
    const [third = ''] = stamped[2]?.split(' ') ?? [];
    const inclusive = linesOf((await logs('--no-log-prefix', '--since', third, 'one')).stdout);
    // Times are compared in milliseconds, so lines from the same millisecond are included.
    expect(inclusive.slice(-4)).toEqual(['one 3', 'one 4', 'one 5', 'one err']);
    const before = linesOf((await logs('--no-log-prefix', '--until', third, 'one')).stdout);
    expect(before.slice(0, 2)).toEqual(['one 1', 'one 2']);
    const second = (at: number): string =>
      new Date(Math.floor(Date.parse(third) / 1000) * 1000 + at).toISOString();
    expect(
      (await logs('--since', second(60_000), 'one')).stdout +
        (await logs('--until', second(-60_000), 'one')).stdout,
    ).toBe('');
    expect(linesOf((await logs('--since', '1h', 'one')).stdout)).toHaveLength(6);
    expect((await logs('--until', '1h', 'one')).stdout).toBe('');
    expect((await logs('--since', String(Math.floor(Date.now() / 1000) + 100), 'one')).stdout).toBe('');
    expect(
      linesOf((await logs('--since', '2020-01-01', '--until', '2100-01-01T00:00:00Z', 'one')).stdout),
    ).toHaveLength(6);
    const last = await logs('--since', '1h', '--tail', '1', '--no-log-prefix', 'longer-name');
    expect(last.stdout).toBe('two err\n');
  });
  test('invalid numbers and times are rejected', async () => {
    for (const args of [
      ['--tail', 'some'],
      ['--tail', '1.5'],
      ['--since', 'yesterday'],
      ['--until', '1x'],
      ['--index', '0x2', 'one'],
    ]) {
      const ran = await world.run(['compose', 'logs', ...args], { cwd });
      expect([ran.code, ran.stderr.includes('CLI_USAGE')], args.join(' ')).toEqual([3, true]);
    }
  });
});

test('-f of several services: existing lines, new ones, and the end with the last container; with --tail and --since', async () => {
  const follow = (
    ...args: string[]
  ): { readonly out: () => string; readonly ended: Promise<number | null> } => {
    const child = world.start(['compose', 'logs', '-f', '--no-log-prefix', ...args], { cwd });
    let out = '';
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (chunk: Buffer) => void (out += chunk.toString()));
    return { out: () => out, ended: new Promise((resolve) => child.once('close', resolve)) };
  };
  const [all, tail, late] = [
    follow(),
    follow('--tail', '1', 'one'),
    follow('--since', '1h', 'longer-name'),
  ];
  await eventually(
    () => [all.out(), tail.out(), late.out()],
    ([a = '', b = '', c = '']) =>
      a.includes('one 5') && a.includes('two 5') && b.includes('one err') && c.includes('two err'),
  );
  writeFileSync(join(cwd, 'go/on'), '');
  await eventually(
    () => all.out() + tail.out() + late.out(),
    (now) => now.match(/one 7/g)?.length === 2 && now.match(/two 7/g)?.length === 2,
  );
  writeFileSync(join(cwd, 'go/end'), '');
  expect(await Promise.all([all.ended, tail.ended, late.ended])).toEqual([0, 0, 0]);
  const of = (name: string, from: number, text: string): void =>
    expect(linesOf(text).filter((line) => line.startsWith(`${name} `) && !line.endsWith('err'))).toEqual(
      Array.from({ length: 8 - from }, (_, index) => `${name} ${from + index}`),
    );
  of('one', 1, all.out());
  of('two', 1, all.out());
  of('two', 1, late.out());
  expect(linesOf(tail.out())).toEqual(['one err', 'one 6', 'one 7', 'one-1 exited with code 0']);
  expect(linesOf((await logs('-f', '--no-log-prefix', 'one')).stdout)).toHaveLength(8);
});

// compose#10658, #10917: lines that arrive in several parts.
describe('a line is not split', () => {
  test('if it was written in two steps, or without a newline: in up, in logs, and as the last one', async () => {
    const dir = world.project({
      'compose.yaml': `services:
  a: {image: busybox, command: sh -c "printf 'Setting up ... '; sleep 1; echo done; sleep 1; printf 'last '"}
  b: {image: busybox, command: sh -c "sleep 0.5; echo b-line; sleep 2; echo b-end"}
`,
    });
    const up = await world.ok(['compose', 'up'], { cwd: dir });
    expect(linesOf(up.stdout).filter((line) => line.startsWith('a-1'))).toEqual([
      'a-1  | Setting up ... done',
      'a-1  | last ',
      'a-1 exited with code 0',
    ]);
    const past = ['b-1  | b-line', 'a-1  | Setting up ... done', 'a-1  | last ', 'b-1  | b-end'];
    expect(linesOf((await world.ok(['compose', 'logs'], { cwd: dir })).stdout)).toEqual(past);
    expect((await world.ok(['compose', 'logs', '-n', '1', 'a'], { cwd: dir })).stdout).toBe(
      'a-1  | last \n',
    );
    await world.ok(['compose', 'up'], { cwd: dir });
    const twice = linesOf((await world.ok(['compose', 'logs', 'a'], { cwd: dir })).stdout);
    expect(twice).toEqual(Array(2).fill(['a-1  | Setting up ... done', 'a-1  | last ']).flat());
  });
  test('if it has 9 kB, beside a service that writes continuously', async () => {
    const dir = world.project({
      'compose.yaml': `services:
  json: {image: busybox, command: [sh, -c, "for i in 1 2 3 4 5 6 7 8 9; do printf '{\\"a\\":\\"'; head -c 9000 /dev/zero | tr '\\\\0' x; echo '\\"}'; sleep 0.05; done"]}
  other: {image: busybox, command: [sh, -c, "for i in $$(seq 200); do echo short; sleep 0.005; done"]}
`,
    });
    const up = await world.ok(['compose', 'up', '--no-log-prefix'], { cwd: dir });
    const logged = await world.ok(['compose', 'logs', '--no-log-prefix'], { cwd: dir });
    for (const { stdout } of [up, logged]) {
      const lines = linesOf(stdout).filter((line) => line.startsWith('{'));
      expect(lines.map((line) => JSON.parse(line).a.length)).toEqual(Array(9).fill(9000));
    }
  });
});

test('-f reports the exit code of a container, and that it was recreated', async () => {
  const dir = world.project({
    'compose.yaml': `services:
  a: {image: busybox, stop_signal: KILL, command: [sh, -c, "echo begin; sleep 1000"]}
  b: {image: busybox, restart: "on-failure:1", command: [sh, -c, "sleep 1; exit 4"]}
`,
  });
  await world.ok(['compose', 'up', '-d'], { cwd: dir });
  const child = world.start(['compose', 'logs', '-f'], { cwd: dir });
  let out = '';
  child.stdout?.on('data', (chunk: Buffer) => void (out += chunk.toString()));
  const ended = new Promise((resolve) => child.once('close', resolve));
  await eventually(
    () => out,
    (text) => text.includes('b-1 exited with code 4\n'),
  );
  await world.ok(['compose', 'up', '-d', '--force-recreate', 'a'], { cwd: dir });
  await eventually(
    () => out,
    (text) => text.match(/begin/g)?.length === 2,
  );
  await world.ok(['compose', 'down', '-t', '0'], { cwd: dir });
  await ended;
  // The first exit of b may have been earlier.
  expect(linesOf(out).filter((line) => !line.endsWith('(restarting)'))).toEqual([
    'a-1  | begin',
    'b-1 exited with code 4',
    'a-1 exited with code 137',
    'a-1 has been recreated',
    'a-1  | begin',
    'a-1 exited with code 137',
  ]);
});
