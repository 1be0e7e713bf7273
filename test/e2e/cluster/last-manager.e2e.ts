import { expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { openLab } from '../../lab/lab.ts';

test('the last manager keeps the state and stays the same node when it leaves, also if it has joined', async ({
  onTestFinished,
}) => {
  const lab = await openLab({ nodes: 2, mirror: null });
  onTestFinished(() => lab.close());
  const [first = expect.unreachable(), second = expect.unreachable()] = lab.machines;
  await first.ok(['swarm', 'init']);
  await admit(first, second, 'manager');
  await first.ok(['secret', 'create', 'kept', '-'], { input: 'text' });
  await first.ok(['swarm', 'leave', '--force']);
  await second.ok(['node', 'rm', '--force', 'node1']);
  const id = await second.ok(['node', 'ls', '-q']);
  await second.ok(['swarm', 'leave', '--force']);
  await second.ok(['secret', 'create', 'later', '-'], { input: 'text' });
  expect(await second.ok(['secret', 'ls', '--format', '{{.Name}}'])).toBe('kept\nlater\n');
  expect(await second.ok(['node', 'ls', '-q'])).toBe(id);
});
