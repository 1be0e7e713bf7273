import { expect, test } from 'vitest';
import type { EventMessage } from '../../src/api/events.ts';
import { EventLog, type EventRange } from '../../src/actions/events/event-log.ts';
import type { Queries } from '../../src/manager/queries.ts';
import type { NetworkObject } from '../../src/model/objects.ts';
import type { StoreEvent } from '../../src/model/transaction.ts';

type Commit = (nowMs: number, ...names: readonly (string | readonly string[])[]) => void;

/** A log of networks that are created. */
function openLog(): {
  readonly log: EventLog;
  readonly commit: Commit;
  /** What happens after how many milliseconds. */
  readonly timers: ReadonlyMap<number, () => void>;
} {
  let nowMs = 0;
  const timers = new Map<number, () => void>();
  let listener: (changes: readonly StoreEvent[]) => void = () => undefined;
  // NOTE: only these queries are used.
  const queries = {
    all: () => [],
    onCommit: (next: typeof listener) => {
      listener = next;
      return () => undefined;
    },
  } as unknown as Queries;
  const log = new EventLog({
    queries,
    clock: { nowMs: () => nowMs, after: (ms, fn) => (timers.set(ms, fn), () => undefined) },
  });
  const networkOf = (name: string): NetworkObject =>
    ({
      kind: 'network',
      id: name,
      name,
      driver: 'bridge',
      projectName: name,
      labels: {},
    }) as NetworkObject;
  return {
    log,
    timers,
    commit: (at, ...names) => {
      nowMs = at;
      listener(names.flat().map((name) => ({ kind: 'put', object: networkOf(name), previous: null })));
    },
  };
}

async function read(log: EventLog, range: Partial<EventRange>): Promise<string> {
  const found: EventMessage[] = [];
  const all = { projectName: null, sinceMs: null, untilMs: null, ...range };
  for await (const event of log.read(all, new AbortController().signal)) found.push(event);
  return found.map((one) => `${one.timeMs} ${one.id}`).join(', ');
}

test('a commit may have more events than a call takes arguments', async () => {
  const { log, commit } = openLog();
  commit(
    1,
    Array.from({ length: 150_000 }, (_, index) => `n${index}`),
  );
  expect(await read(log, { projectName: 'n149999', sinceMs: 0, untilMs: 1 })).toBe('1 n149999');
});

test('past events can be read by time and application', async () => {
  const { log, commit } = openLog();
  commit(1, 'a');
  commit(2, 'b', 'c');
  commit(3, 'd');
  commit(4);
  expect(await read(log, { sinceMs: 2, untilMs: 4 })).toBe('2 b, 2 c, 3 d');
  expect(await read(log, { sinceMs: 0, untilMs: 2 })).toBe('1 a, 2 b, 2 c');
  expect(await read(log, { sinceMs: 0, untilMs: 4, projectName: 'c' })).toBe('2 c');
  expect(await read(log, { untilMs: 4 })).toBe('');
});

test('a reader leaves at its time, even if that is months away', async () => {
  const { log, timers } = openLog();
  const untilMs = 100 * 24 * 60 * 60 * 1000;
  const events = read(log, { untilMs });
  timers.get(untilMs)?.();
  expect(await events).toBe('');
});

test('the last 256 events are kept, and others follow', async () => {
  const { log, commit } = openLog();
  for (let count = 1; count <= 300; count += 1) commit(count, `n${count}`);
  const end = new AbortController();
  const range = { projectName: null, sinceMs: 0, untilMs: null };
  const seen: string[] = [];
  for await (const event of log.read(range, end.signal)) {
    seen.push(event.id);
    if (seen.length === 256) commit(301, 'new');
    if (event.id === 'new') end.abort();
  }
  expect([seen.length, seen[0], seen.at(-1)]).toEqual([257, 'n45', 'new']);
});

test('a container is not started before it was created, whenever its node reports that', async () => {
  const { log } = openLog();
  const event = (action: string, timeMs: number, id: string = 'a'): EventMessage => ({
    timeMs,
    type: 'container',
    action,
    id,
    projectName: null,
    serviceName: null,
    attributes: {},
  });
  const read: string[] = [];
  const stream = log.read(
    { projectName: null, sinceMs: 0, untilMs: null },
    new AbortController().signal,
  );
  log.add(event('create', 20), event('start', 15));
  log.add(event('die', 18), event('start', 12, 'b'), event('stop', 30));
  for await (const one of stream) if (read.push(`${one.timeMs} ${one.id} ${one.action}`) === 5) break;
  expect(read).toEqual(['20 a create', '20 a start', '20 a die', '12 b start', '30 a stop']);
});
