import { expect, test } from 'vitest';
import { displacementOf, moveOf } from '../../src/model/task-move.ts';

const failing = { kind: 'failing', reason: 'no disk' };

test.for([
  [{}, { kind: 'none' }],
  [{ rebalanceUntilMs: 0 }, { kind: 'none' }],
  [{ rebalanceUntilMs: 9 }, { kind: 'rebalanced', untilMs: 9 }],
  [{ misplacedBecause: 'no disk' }, failing],
  [{ misplacedBecause: 'no disk', rebalanceUntilMs: 0 }, failing],
  [{ misplacedBecause: 'no disk', rebalanceUntilMs: 9 }, failing],
] as const)('a task with %j has the move %j', ([fields, move]) => {
  expect(moveOf(fields)).toEqual(move);
});

const givenUp = { kind: 'given-up', sinceMs: 5 };

test.for([
  [{}, { kind: 'none' }],
  [{ displacedFrom: 'n1' }, { kind: 'displaced', fromNodeId: 'n1' }],
  [{ isReinstatable: true }, { kind: 'reinstatable' }],
  [{ isReinstatable: true, displacedFrom: 'n1' }, { kind: 'reinstatable' }],
  [{ givenUpMs: 5 }, givenUp],
  [{ givenUpMs: 5, displacedFrom: 'n1' }, givenUp],
  [{ givenUpMs: 5, isReinstatable: true }, givenUp],
  [{ givenUpMs: 5, isReinstatable: true, displacedFrom: 'n1' }, givenUp],
] as const)('a task with %j has the displacement %j', ([fields, displacement]) => {
  expect(displacementOf(fields)).toEqual(displacement);
});
