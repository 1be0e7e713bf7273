import { expect, test } from 'vitest';
import { ContainerLines, mergePast } from '../../src/actions/logs/container-lines.ts';
import type { LogLine } from '../../src/model/container.ts';
import { fc } from '../property.ts';

const line = (timeMs: number, text: string, isPartial: boolean = false): LogLine => ({
  stream: 'stdout',
  timeMs,
  time: new Date(timeMs).toISOString(),
  text,
  isPartial,
});

/** A log that contains these lines, and gets more when the test adds them. */
function container(past: readonly LogLine[], later: Promise<readonly LogLine[]>): ContainerLines {
  return new ContainerLines(async function* (onPresent) {
    yield* past;
    onPresent();
    yield* await later;
  });
}

async function textsOf(containers: readonly ContainerLines[]): Promise<string[]> {
  const texts: string[] = [];
  for await (const { line: one } of mergePast(containers)) texts.push(one.text);
  return texts;
}

test("existing lines are sorted by time, and don't wait for new ones", async () => {
  const later = Promise.withResolvers<readonly LogLine[]>();
  const containers = [
    container([line(1, 'a1'), line(4, 'a4')], later.promise),
    container([line(2, 'b2'), line(3, 'b3'), line(5, 'b5')], later.promise),
    container([], later.promise),
  ];
  expect(await textsOf(containers)).toEqual(['a1', 'b2', 'b3', 'a4', 'b5']);
  const next = containers.map((one) => one.next());
  later.resolve([line(6, 'new')]);
  expect((await Promise.all(next)).map((one) => one?.text)).toEqual(['new', 'new', 'new']);
  expect(await containers[0]?.next()).toBeNull();
});

test('the parts of a very long line stay together', async () => {
  const containers = [
    container([line(1, 'long', true), line(9, 'longer', true), line(10, 'end')], Promise.resolve([])),
    container([line(2, 'other')], Promise.resolve([])),
  ];
  expect(await textsOf(containers)).toEqual(['long', 'longer', 'end', 'other']);
});

test('any number of logs is merged in order', async () => {
  const logs = fc.array(fc.array(fc.integer({ min: 0, max: 50 })), { maxLength: 8 });
  await fc.assert(
    fc.property(logs, async (times) => {
      const sorted = times.map((one) => one.toSorted((a, b) => a - b));
      const containers = sorted.map((one) =>
        container(
          one.map((timeMs) => line(timeMs, String(timeMs))),
          Promise.resolve([]),
        ),
      );
      const expected = sorted.flat().toSorted((a, b) => a - b);
      expect((await textsOf(containers)).map(Number)).toEqual(expected);
    }),
    { numRuns: 50 },
  );
});

test('an abandoned reader is closed, whether it is waiting to return a line or to read one', async () => {
  let closed = 0;
  const reading = (past: readonly LogLine[]): ContainerLines =>
    new ContainerLines(async function* () {
      try {
        yield* past;
        await Promise.resolve();
      } finally {
        closed += 1;
      }
    });
  const waiting = reading([line(1, 'a'), line(2, 'b')]);
  await waiting.next();
  await Promise.all([waiting.close(), reading([line(1, 'a')]).close()]);
  expect(closed).toBe(2);
});
