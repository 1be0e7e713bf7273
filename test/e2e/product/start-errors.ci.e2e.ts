import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => void (world = made), 180_000);

test.for([
  { command: 'KEY=hush12 dump' },
  { command: ['dump -p"hush12"'] },
  { command: 'sleep 1d', post_start: [{ command: 'KEY=hush12 dump' }] },
])('%j leaves no password in the errors that viewers read', { timeout: 60_000 }, async (keys) => {
  const cwd = world.project({
    'compose.yaml': JSON.stringify({
      name: 'hush',
      services: { a: { image: 'busybox', stop_signal: 'KILL', ...keys } },
    }),
  });
  expect((await world.run(['compose', 'up', '-d'], { cwd })).code).toBe(1);
  const { stdout } = await world.ok(['service', 'ps', '--no-trunc', 'hush_a']);
  expect(stdout).toMatch(/(?:KEY=|dump )\*\*\*/);
  expect(stdout).not.toContain('hush12');
  await world.ok(['compose', 'down'], { cwd });
});
