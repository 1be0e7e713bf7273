import { expect, test, vi } from 'vitest';
import { down } from '../../src/cli/compose/down.ts';
import { stackLabel } from '../../src/model/services/service-kinds.ts';
import { realClock } from '../../src/os/real-clock.ts';

/** Runs `compose -p shop down`, and presses Ctrl-C during a pause. Returns what has happened, in its order. */
async function happenings(isTty: boolean, labels: object): Promise<string[]> {
  const all: string[] = [];
  let interrupt = (): void => undefined;
  using _ = vi.spyOn(realClock, 'sleep').mockImplementation(async (ms) => {
    all.push(`waits ${ms} ms`);
    interrupt();
  });
  const out = { isTty, write: (text: string) => void all.push(text), columns: () => 80, rows: () => 24 };
  const client = {
    call: async () => [{ labels }],
    events: async function* () {
      yield* [];
      all.push('removes');
    },
  };
  const onInterrupt = (listener: () => void) => {
    interrupt = listener;
    return () => undefined;
  };
  const context: any = {
    env: {},
    out,
    err: out,
    daemon: async () => client,
    onInterrupt,
    messages: {},
    nowMs: Date.now,
  };
  await down(context, { projectName: 'shop', progress: 'quiet' }, [], {}).catch((error) =>
    all.push(`exits with ${error.exitCode}`),
  );
  return all;
}

test('at a terminal, `compose down` names a stack, and leaves five seconds for Ctrl-C', async () => {
  expect(await happenings(true, { [stackLabel]: 'shop' })).toEqual([
    expect.stringContaining('shop is a stack'),
    expect.stringContaining('Ctrl-C'),
    'waits 5000 ms',
    'exits with 130',
  ]);
});

test('it does not wait in a script, or for another application', async () => {
  expect(await happenings(false, { [stackLabel]: 'shop' })).toEqual(['removes']);
  expect(await happenings(true, {})).toEqual(['removes']);
});
