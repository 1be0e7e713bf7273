import { expect, test } from 'vitest';
import { nameReleased } from '../../src/actions/containers/free-name.ts';
import { realClock } from '../../src/os/real-clock.ts';

test('a name is released when the store forgets the removed container that had it', async () => {
  let tasks = [
    { containerName: 'old', desired: 'removed' },
    { containerName: 'used', desired: 'running' },
  ];
  let commit;
  const onCommit = (listener) => ((commit = listener), () => undefined);
  const context = {
    queries: { all: () => tasks, onCommit },
    clock: { ...realClock, after: () => () => 0 },
  };
  await nameReleased(context, 'used');
  const released = nameReleased(context, 'old').then(() => 'released');
  const later = () => new Promise((resolve) => setImmediate(resolve, 'waiting'));
  expect(await Promise.race([released, later()])).toBe('waiting');
  tasks = tasks.slice(1);
  commit();
  expect(await released).toBe('released');
});
