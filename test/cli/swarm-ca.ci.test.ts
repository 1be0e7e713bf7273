import { expect, test } from 'vitest';
import { swarmCommand } from '../../src/cli/commands/swarm.ts';
import { answered } from './answered.ts';

/** `swarm ca --rotate` with a daemon that names these nodes, 20 s after each other. */
function rotate(turns: readonly string[]): Promise<string> {
  let count = 0;
  const answer = (target: string): unknown => {
    if (target.endsWith('/rotate')) return null;
    const nextNode = turns[count];
    count += 1;
    return { certificate: 'new', isRotating: nextNode !== undefined, nextNode };
  };
  const command: typeof swarmCommand = {
    ...swarmCommand,
    run: (args, context) => swarmCommand.run(args, { ...context, nowMs: () => count * 20_000 }),
  };
  return answered(command, answer, ['ca', '--rotate']);
}

test('a rotation may take long while it gets on', async () => {
  expect(await rotate(['node2', 'node2', 'node3'])).toBe('new');
});

test('it ends with the name of a node that takes no certificate', async () => {
  await expect(rotate(['node2', 'node3', 'node3', 'node3'])).rejects.toMatchObject({
    code: 'DAEMON_NODE_UNREACHABLE',
    hint: expect.stringContaining('node rm node3'),
  });
});
