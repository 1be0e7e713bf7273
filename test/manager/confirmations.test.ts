import { expect, test } from 'vitest';
import { put } from '../../src/cluster/decide/draft.ts';
import { newNode } from '../../src/cluster/decide/node-facts.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { emptyView } from '../../src/cluster/state/view.ts';
import { Confirmations, type NodeProgress } from '../../src/manager/confirmations.ts';

/** Node `a` asks; `b` is behind, `c` has no session, `d` is down, and networks don't reach `e`. */
function ask(): { readonly one: Confirmations; readonly answers: () => number } {
  const nodes = ['a', 'b', 'c', 'd', 'e'].map((id, index) => ({
    ...newNode(id, 'worker'),
    status: id === 'd' ? ('down' as const) : ('ready' as const),
    ...(id === 'e' ? {} : { number: index + 1 }),
  }));
  const { view } = applyChanges(emptyView(), { revision: 1, timeMs: 0, changes: nodes.map(put) });
  const progress: Record<string, NodeProgress> = { b: { sentRevision: 7, appliedRevision: 6 } };
  const one = new Confirmations({ view: () => view, progressOf: (id) => progress[id] ?? null });
  let answers = 0;
  one.ask('a', () => (answers += 1));
  return { one, answers: () => answers };
}

test('a node gets its answer when all others have applied what they were sent', () => {
  const { one, answers } = ask();
  one.applied('b', 6);
  one.applied('c', 9);
  expect(answers()).toBe(0);
  one.applied('b', 7);
  one.applied('b', 8);
  expect(answers()).toBe(1);
});

test('nobody waits for a node that goes down', () => {
  const { one, answers } = ask();
  one.applied('b', 7);
  one.gone('c');
  expect(answers()).toBe(1);
});

test('nodes that ask at the same time each wait for all others, but not for themselves', () => {
  const { one, answers } = ask();
  let isAnswered = false;
  one.applied('a', 7);
  one.ask('b', () => (isAnswered = true));
  one.applied('c', 7);
  expect([answers(), isAnswered]).toEqual([0, true]);
  one.applied('b', 7);
  expect(answers()).toBe(1);
});

test('a node that has left gets no answer', () => {
  const { one, answers } = ask();
  one.forget('a');
  one.applied('b', 7);
  one.gone('c');
  expect(answers()).toBe(0);
});
