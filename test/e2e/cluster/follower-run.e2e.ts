import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import { eventually } from '../product/world.ts';

// `run` collects its facts on the manager where it is typed, and sends them to the leader.
let lab: Lab;
beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
});
afterAll(() => lab.close());

test('a manager that is not the leader runs PostgreSQL on a volume', async () => {
  const [leader, follower] = lab.machines;
  await leader.ok(['swarm', 'init']);
  await admit(leader, follower, 'manager');
  const line = 'run -d --name pg -e POSTGRES_PASSWORD=x -v rows:/var/lib/postgresql/data postgres:17';
  await follower.ok(line.split(' '));
  const ready = await eventually(
    () => follower.run('exec pg pg_isready -h 127.0.0.1'.split(' ')),
    ({ code }) => code === 0,
    60_000,
  );
  expect(ready.stdout).toContain('accepting connections');
});
