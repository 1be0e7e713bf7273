import { expect, test } from 'vitest';
import { planMemberEntry } from '../../../src/manager/etcd/members.ts';
import { withMember } from '../../../src/manager/etcd/replica.ts';
import { emptyState } from '../../../src/manager/store/store-state.ts';
import { emptyConf } from '../../../src/raft/log-storage.ts';

const info = { address: 'host:2377', featureLevel: 2 };
const state = [
  ...['up', 'down', 'gone'].map((memberId) => ({ memberId, info })),
  { memberId: 'gone', info: null },
].reduce(withMember, emptyState(emptyConf));

function plan(call: Parameters<typeof planMemberEntry>[1]): unknown {
  try {
    return planMemberEntry(state, call, (id) => id === 'up');
  } catch (error) {
    return Object(error).code;
  }
}

test.for([
  ['a new member joins', { kind: 'join', memberId: 'new', ...info }, { memberId: 'new', info }],
  ['a repeated join changes nothing', { kind: 'join', memberId: 'up', ...info }, null],
  ["a removed ID can't join", { kind: 'join', memberId: 'gone', ...info }, 'MANAGER_MEMBER_REFUSED'],
  ["an ID can't name another key", { kind: 'join', memberId: 'a/b', ...info }, 'MANAGER_MEMBER_REFUSED'],
  [
    "an older version can't join",
    { kind: 'join', memberId: 'new', ...info, featureLevel: 1 },
    'MANAGER_FEATURE_LEVEL',
  ],
  ['an update adds nobody', { kind: 'update', memberId: 'new', ...info }, 'MANAGER_MEMBER_REFUSED'],
  ['every member is already promoted', { kind: 'promote', memberId: 'down' }, null],
  [
    'a member that is down is removed',
    { kind: 'remove', memberId: 'down' },
    { memberId: 'down', info: null },
  ],
  ['a repeated removal changes nothing', { kind: 'remove', memberId: 'gone' }, null],
  ['the last running member stays', { kind: 'remove', memberId: 'up' }, 'MANAGER_QUORUM_AT_RISK'],
] as const)('%s', ([, call, expected]) => {
  expect(plan(call)).toEqual(expected);
});

test('the feature level rises when the last member has announced a higher one', () => {
  const one = withMember(state, { memberId: 'up', info: { ...info, featureLevel: 3 } });
  const both = withMember(one, { memberId: 'down', info: { ...info, featureLevel: 3 } });
  expect([one.featureLevel, both.featureLevel]).toEqual([2, 3]);
});
