import { expect, test } from 'vitest';
import { awaitRuns } from '../../src/cli/application/await-runs.ts';

test('a change of settings waits for a push, and for the upload behind it', async () => {
  const runs = [
    { number: 1, state: 'running' },
    { number: 2, state: 'waiting', upload: {} },
  ];
  const client = {
    call: async () => runs,
    async *events(_, { run }) {
      yield { kind: 'line', text: 'building' };
      runs[run - 1].state = 'deployed';
      if (run === 1) runs[1].state = 'running';
    },
  };
  await awaitRuns({ daemon: async () => client, err: { write() {} }, messages: {} }, 'shop');
  expect(runs.map((one) => one.state)).toEqual(['deployed', 'deployed']);
});
