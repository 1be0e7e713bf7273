import { PassThrough } from 'node:stream';
import { expect, test, vi } from 'vitest';
import { SessionTurns, turnsMax } from '../../src/membership/session-turns.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { openChannel } from '../../src/wire/message-channel.ts';

/** `pass`: runs the oldest timer. */
function manualClock() {
  const timers = new Set<() => void>();
  const after = (_ms: number, run: () => void): (() => void) => {
    timers.add(run);
    return () => void timers.delete(run);
  };
  const pass = (): void => {
    const [first = expect.unreachable()] = timers;
    timers.delete(first);
    first();
  };
  return { ...realClock, after, pass };
}

test('a node waits until another has its assignment, has left, or has taken too long', () => {
  const clock = manualClock();
  const turns = new SessionTurns(clock);
  const begun: number[] = [];
  const leave = Array.from({ length: turnsMax + 5 }, (_, number) =>
    turns.take(`n${number}`, () => begun.push(number)),
  );
  expect(begun.splice(0)).toHaveLength(turnsMax);
  leave[turnsMax]?.();
  turns.end('n3');
  turns.end('n3');
  leave[4]?.();
  clock.pass();
  expect(begun).toEqual([turnsMax + 1, turnsMax + 2, turnsMax + 3]);
});

test('many sessions of one node take one turn', () => {
  const turns = new SessionTurns(manualClock());
  for (let count = 0; count < 100; count += 1) turns.take('greedy', () => undefined);
  const begin = vi.fn<() => void>();
  turns.take('other', begin);
  expect(begin).toHaveBeenCalledOnce();
});

test('a session that waits is not read, gets heartbeats, and does not count as silent', async () => {
  const [clock, socket] = [manualClock(), new PassThrough()];
  const messages: unknown[] = [];
  let [beats, read] = [0, (): void => undefined];
  openChannel({
    connection: {
      socket,
      head: new Uint8Array(),
      framing: (onPayload) => {
        socket.on('data', onPayload);
        return { write: () => void (beats += 1), unsentBytes: () => 0 };
      },
    },
    clock,
    silentBeatsMax: 3,
    answersBeats: false,
    whenToRead: (begin) => void (read = begin),
    onMessage: (value) => void messages.push(value),
    onClose: () => undefined,
  });
  socket.write('"hello"');
  await new Promise(setImmediate);
  for (let count = 0; count < 10; count += 1) clock.pass();
  expect([messages, beats, socket.destroyed]).toEqual([[], 11, false]);
  read();
  await vi.waitUntil(() => messages.length > 0);
  expect(messages).toEqual(['hello']);
});
