import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { ask } from '../../src/actions/data-steps/backup-steps.ts';
import { sendOver } from '../../src/membership/send.ts';

test('a step whose connection breaks names both ends, because either may have failed', async () => {
  const switched = () => ({ socket: new PassThrough().destroy(), head: new Uint8Array() });
  const send = sendOver(async () => ({ status: 101, warning: null, switched }), { name: 'node node4' });
  const node = {
    id: 'n4',
    hostname: 'node4',
    connect: (operation, input, signal) => send(operation, input, { signal }),
  };
  await expect(ask({ signal: new AbortController().signal }, node, { kind: 'measure' })).rejects.toThrow(
    'between the leader and node node4',
  );
});
