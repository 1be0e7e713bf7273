import { expect, test } from 'vitest';
import { listRoutes, readAccessLog } from '../../src/api/ingress.ts';
import { fakeNode } from '../fakes/fake-node.ts';

test('a worker refuses to list routes and requests, which it would show as none', async () => {
  const worker = fakeNode({ manager: null });
  for (const operation of [listRoutes, readAccessLog])
    await expect(worker.call(operation)).rejects.toMatchObject({ code: 'DAEMON_NOT_MANAGER' });
});
