import { expect, test } from 'vitest';
import { awaitRun } from '../../src/cli/await-run.ts';

test('Ctrl-C ends the wait for a run, and says that the run continues', async () => {
  const [printed, listeners] = [[], new Set()];
  const context = {
    err: { write: async (text) => void printed.push(text) },
    onInterrupt: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
  const read = () => {
    for (const listener of listeners) listener();
    return new Promise(() => undefined);
  };
  await expect(
    awaitRun(context, { run: { id: 'one' }, read, what: 'backup nightly' }),
  ).rejects.toMatchObject({ exitCode: 130 });
  expect(printed).toEqual(['interrupted; backup nightly continues in the background\n']);
  expect(listeners.size).toBe(0);
});
