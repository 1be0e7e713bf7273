import { expect, test } from 'vitest';
import type { ExecSession } from '../../../src/engine/engine.ts';
import { engine, exec, plainExec, started, until } from './running-engine.ts';

// PID 1 is `sleep`, which collects no children. So whatever passes to it stays visible, with its exit status.

type Hanging = { readonly id: string; readonly session: ExecSession; readonly abort: () => void };

async function hang(script: string): Promise<Hanging> {
  const id = await started({ command: ['sleep', '1d'] });
  const aborter = new AbortController();
  const session = await engine.containers.exec(id, {
    ...plainExec,
    argv: ['sh', '-c', script],
    user: 'app',
    signal: aborter.signal,
  });
  let output = '';
  session.onOutput((_, chunk) => void (output += Buffer.from(chunk).toString()));
  await until(() => output.includes('up'));
  return { id, session, abort: () => aborter.abort() };
}

/** The wait statuses of the processes that PID 1 has not collected, once it is the only one that runs. */
async function leftToInit(id: string): Promise<string[]> {
  await until(() => engine.containers.processes(id).length === 1);
  const { stdout } = await exec(id, ['sh', '-c', 'cat /proc/[0-9]*/stat'], {
    user: 'app',
    privileged: true,
  });
  const stats = stdout.split('\n').map((line) => line.split(' '));
  return stats.filter((fields) => fields[3] === '1').map((fields) => fields.at(-1) ?? '');
}

const wait = 'sh -c "echo up >&2; exec sleep 1d"';

test.for([
  ['a child', `${wait} || touch /tmp/next`],
  ['a pipe', `${wait} | cat | { cat; touch /tmp/next; }`],
  ['nested shells', `sh -c '(${wait}; touch /tmp/next); touch /tmp/next'; touch /tmp/next`],
  ['children that it never waits for', `true & sleep 1d & exec ${wait}`],
  ['a hundred children', `for i in $(seq 100); do sleep 1d & done; ${wait}`],
  ['traps', `trap '' TERM INT HUP; trap 'touch /tmp/next' EXIT CHLD CONT; ${wait}; true`],
  ['a loop that starts its child again', `while :; do ${wait}; touch /tmp/next; done`],
  ['loops that fork all the time', `for i in 1 2; do while :; do /bin/true | cat; done & done; ${wait}`],
  ['a loop without system calls', `${wait} & while :; do :; done`],
  ['a child in another session', `setsid ${wait} & wait`],
  ['a stopped child', `sleep 1d & kill -STOP $!; ${wait}`],
] as const)(
  'a command with %s ends, does nothing more, and leaves nothing to PID 1',
  async ([, script]) => {
    const { id, session, abort } = await hang(script);
    abort();
    expect(await session.exitCode).toBe(137);
    expect(await leftToInit(id)).toEqual([]);
    expect((await exec(id, ['ls', '/tmp'])).stdout).not.toContain('next');
  },
);

test.for([
  `(sleep 1d >/dev/null 2>&1 &); ${wait}`,
  `(setsid sleep 1d &); ${wait}`,
  `(while kill -0 $$; do :; done; exec ${wait}) & exit 0`,
])('the child that `%s` has left to PID 1 exits with 1, and not by a signal', async (script) => {
  const { id, session, abort } = await hang(script);
  abort();
  expect(await session.exitCode).toBe(137);
  expect(await leftToInit(id)).toEqual([String(1 << 8)]);
});

test('a command in a paused container is over at once, and its processes end after the pause', async () => {
  const { id, session, abort } = await hang(`${wait} | cat`);
  await engine.containers.setPaused(id, true);
  abort();
  expect(await session.exitCode).toBe(137);
  await engine.containers.setPaused(id, false);
  expect(await leftToInit(id)).toEqual([]);
});

test('a command that is ended while it starts takes no other command with it', async () => {
  const { id, session, abort } = await hang(`${wait} | cat`);
  const other = engine.containers.processes(id);
  expect((await exec(id, ['sh', '-c', 'sleep 1d | cat'], { signal: AbortSignal.abort() })).code).toBe(
    137,
  );
  expect(engine.containers.processes(id)).toEqual(expect.arrayContaining([...other]));
  abort();
  await session.exitCode;
  expect(await leftToInit(id)).toEqual([]);
});

test('a container can be removed while its command is being ended', async () => {
  const { id, session, abort } = await hang(`for i in $(seq 100); do sleep 1d & done; ${wait}`);
  abort();
  await until(() => engine.containers.processes(id).length < 100);
  await engine.containers.remove(id, { force: true, volumes: true });
  expect(await session.exitCode).toBe(137);
});
