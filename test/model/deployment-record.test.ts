import { expect, test } from 'vitest';
import { withRequest } from '../../src/model/git.ts';
import { originTexts } from '../../src/model/revisions/deployment-record.ts';

const commit = { subject: 'Fix the cart', author: 'Team' };

test.for([
  [{}, undefined],
  [{ user: 'ops' }, 'deployed by ops'],
  [{ ...commit, run: 2, user: 'git:shop' }, 'from run 2 of the repository'],
  [{ ...commit, run: 2, user: 'ops' }, 'deployed by ops'],
  [{ ...commit, run: 2, user: '(root)' }, 'deployed by root'],
  [{ ...commit, restores: 1 }, 'deployed by root'],
])('the origin of %j ends with %s', ([record, text]) => {
  expect(originTexts(record).at(-1)).toBe(text);
});

test('a waiting run keeps the user who has asked for it, in either order with a push', () => {
  const requests = [
    { trigger: 'sync', user: 'ops', createdMs: 0 },
    { trigger: 'push', createdMs: 0 },
  ];
  for (const order of [requests, requests.toReversed()])
    expect(order.reduce(withRequest, [])).toMatchObject([{ trigger: 'sync', user: 'ops' }]);
});
