import { expect, test } from 'vitest';
import { mergedSlots, requestFailureOf } from '../../src/cluster/problems/request-failures.ts';
import { emptySlot } from '../../src/model/problems/route-history.ts';
import { fc } from '../property.ts';

const times = (count: number, ...pattern: object[]) =>
  Array.from({ length: count }, () => pattern.map((one) => ({ ...emptySlot, ...one }))).flat();
const idle = (count: number) => times(count, {});
const good = (count: number, requests = 50) => times(count, { requests });
const bad = (count: number, requests = 50) => times(count, { requests, errors: requests });
const symptomOf = (...parts) => requestFailureOf(parts.flat(2).slice(-60))?.symptom ?? null;

test.for([
  ['no requests', [idle(60)], null],
  ['a stray error', [idle(9), bad(1, 1)], null],
  ['a burst of ten seconds', [good(9), bad(2), good(1)], null],
  ['a burst among rare errors', [times(9, { requests: 200, errors: 1 }), bad(1, 200)], null],
  ['errors for 15 seconds', [good(50), bad(3)], 'errors'],
  ['5% of errors', [times(12, { requests: 100, errors: 5 })], null],
  ['6% of errors', [good(50), times(3, { requests: 100, errors: 6 })], 'errors'],
  [
    'one error in ten, at a request a second',
    [times(3, { requests: 5 }, { requests: 5, errors: 1 })],
    'errors',
  ],
  ['a failing request each minute', [times(3, { requests: 1, errors: 1 }, ...idle(11))], 'errors'],
  ['a stray error each minute', [times(5, { requests: 1, errors: 1 }, ...good(11, 1))], null],
  ['errors until ten seconds ago', [bad(9), good(2)], 'errors'],
  ['errors until 15 seconds ago', [bad(9), good(3)], null],
  ['errors, and then no requests', [bad(9), idle(3)], null],
  ['a stray error after the end', [bad(6), good(3), bad(1, 1)], null],
  ['requests that hang', [good(9), times(4, { requests: 9, unanswered: 3 })], 'unanswered'],
  ['one visitor who keeps giving up', [times(3, { requests: 1, unanswered: 1 }, {})], 'unanswered'],
  [
    'requests that were answered late',
    [times(6, { requests: 9, unanswered: 9 }), times(1, { unanswered: -54 })],
    null,
  ],
  ['slow requests', [times(9, { requests: 4, unanswered: 3 }, { requests: 1, unanswered: -3 })], null],
  ['a few clients that begin to poll', [times(5, { requests: 9, unanswered: 1 })], null],
  ['responses that never end', [times(5, { requests: 20, unfinished: 5 })], 'unfinished'],
  ['a few streams', [times(12, { requests: 9, unfinished: 1 })], null],
])('%s', ([, parts, symptom]) => {
  expect(symptomOf(parts)).toBe(symptom);
});

test('failures that are spread over the nodes add up', () => {
  const histories = [0, 1, 2].map((age) => {
    const counts = [0, 0, 0].with(age, 1);
    return { requests: counts, errors: counts };
  });
  expect(requestFailureOf(mergedSlots(histories.slice(0, 1)))).toBeNull();
  expect(requestFailureOf(mergedSlots(histories))).toEqual({
    symptom: 'errors',
    failed: 3,
    requests: 3,
    ageMs: 15_000,
  });
});

const slotsOf = (slot, minLength: number, maxLength = minLength) =>
  fc.array(slot, { minLength, maxLength, size: 'max' });
const anyPast = slotsOf(
  fc
    .tuple(fc.nat(200), fc.nat(100), fc.integer({ min: -50, max: 50 }))
    .map(([requests, percent, open]) => ({
      requests,
      errors: Math.floor((requests * percent) / 100),
      unanswered: Math.min(open, requests),
      unfinished: Math.min(open, requests),
    })),
  0,
  60,
);

test('more than 5% of errors for 15 seconds are a failure, however much was served before', async () => {
  const failing = fc
    .tuple(fc.integer({ min: 1, max: 5_000 }), fc.integer({ min: 6, max: 100 }))
    .map(([requests, percent]) => ({
      ...emptySlot,
      requests,
      errors: Math.ceil((requests * percent) / 100),
    }));
  await fc.assert(
    fc.property(fc.nat(5_000), slotsOf(failing, 3, 60), (before, slots) => {
      expect(symptomOf(good(60, before), slots)).toBe('errors');
    }),
  );
});

test('any failure is over after 15 seconds of good requests', async () => {
  await fc.assert(
    fc.property(anyPast, (past) => {
      expect(symptomOf(past, good(3, 20))).toBeNull();
    }),
  );
});

test('requests that are all answered within a slot or two are no failure', async () => {
  await fc.assert(
    fc.property(slotsOf(fc.nat(30), 1, 60), (waiting) => {
      const slots = [...waiting, 0].map((count, index) => {
        const grown = count - (waiting[index - 1] ?? 0);
        return { requests: count, errors: 0, unanswered: grown, unfinished: grown };
      });
      expect(symptomOf(slots)).toBeNull();
    }),
  );
});
