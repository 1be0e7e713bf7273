import { expect, test } from 'vitest';
import { freshStatus } from '../../src/cluster/decide/facts.ts';
import { managerStatus, outdatedStatus } from '../../src/actions/cluster/nodes.ts';
import type { StoreStatus } from '../../src/manager/store/store.ts';

const member = (id: string, isReachable = true): StoreStatus['members'][number] => ({
  id,
  address: null,
  role: 'voter',
  isReachable,
  matchIndex: 0,
});
const leadership = { isLeader: true, term: 1, leaderId: 'a' };

test('a node that was promoted is not shown as the leader before it has joined the store', () => {
  const alone = { members: [member('a')], leadership };
  expect(managerStatus(alone, { memberId: 'a' })).toBe('leader');
  expect(managerStatus(alone, {})).toBe('leader');
  expect(managerStatus(alone, { memberId: 'b' })).toBe(null);
  const three = { members: [member('a'), member('b'), member('c', false)], leadership };
  const states = ['a', 'b', 'c', 'd'].map((memberId) => managerStatus(three, { memberId }));
  expect(states).toEqual(['leader', 'reachable', 'unreachable', null]);
});

test('the status of a container on a node that is down may be outdated', () => {
  const node = { status: 'down', hostname: 'n1' } as const;
  const task = (state: 'running' | 'exited') => ({ isDone: false, status: { ...freshStatus, state } });
  expect(outdatedStatus(node, task('running'), () => 'flotilla node rm --force n1')?.message).toBe(
    'node n1 is down',
  );
  expect(outdatedStatus(node, task('exited'), () => 'flotilla node rm --force n1')).toBe(null);
  expect(
    outdatedStatus({ ...node, status: 'ready' }, task('running'), () => 'flotilla node rm --force n1'),
  ).toBe(null);
});
