import { expect, test, vi } from 'vitest';
import {
  removeFormerSelves,
  renewOutdatedMember,
} from '../../src/actions/cluster/returning-managers.ts';
import { silentLog } from '../../src/base/log.ts';

const voter = { id: 'm2', address: 'a:2377', role: 'voter', isReachable: false, matchIndex: 9 };
const newcomer = { ...voter, role: 'learner', matchIndex: 0 };

/** A leader whose node `n` is the member `m2`. `done`: what it has changed. */
function leaderWith(member: object) {
  const done: string[] = [];
  const note = (text: string) => async () => void done.push(text);
  const context = {
    admission: { identityNow: () => ({ nodeId: 'n', memberId: 'm2' }), renewMemberId: note('renew') },
    store: { status: () => ({ members: [member] }), changeMembers: note('remove member') },
    queries: { all: () => [{ id: 'n', hostname: 'three', memberId: 'm2' }] },
    control: { updateNode: note('demote'), removeNode: note('remove node') },
    clock: { monotonicMs: vi.fn(() => 0) },
    log: silentLog,
  };
  return { context, done };
}

test.for([
  ['has lost a part of its log', voter, 'm2', true, ['renew']],
  ['only renews its certificate', voter, 'm2', false, []],
  ['has the disk of its former member', voter, 'm1', false, ['remove member', 'renew']],
  ['has the disk of a worker', voter, null, false, ['remove member', 'renew']],
  ['repeats its promotion', newcomer, null, false, []],
] as const)('the changes for a manager that %s', async ([, member, memberId, hasLostLog, expected]) => {
  const { context, done } = leaderWith(member);
  await renewOutdatedMember(context, { memberId }, { hasLostLog });
  expect(done).toEqual(expected);
});

test('a copy of a running manager does not take its place', async () => {
  const { context, done } = leaderWith({ ...voter, isReachable: true });
  await expect(
    renewOutdatedMember(context, { memberId: 'm1' }, { hasLostLog: false }),
  ).rejects.toMatchObject({ code: 'MANAGER_MEMBER_REFUSED' });
  expect(done).toEqual([]);
});

test.for([
  ['its name and address', voter, 'three', ['remove member', 'demote', 'remove node']],
  ['only its address', voter, 'four', ['remove member', 'demote']],
  ['only its name', { ...voter, address: 'b:2377' }, 'three', []],
  ['both, while it answers', { ...voter, isReachable: true }, 'three', []],
] as const)(
  'the changes to a member if a manager joins with %s',
  async ([, member, hostname, expected]) => {
    const { context, done } = leaderWith(member);
    await removeFormerSelves(context, { hostname, address: 'a:2377' });
    expect(done).toEqual(expected);
  },
);
