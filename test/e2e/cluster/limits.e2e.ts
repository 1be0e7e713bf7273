import { afterAll, beforeAll, expect, test } from 'vitest';
import { casesAboveLimits, casesAtLimits, type LimitCase } from '../../lab/limit-cases.ts';
import { type LimitCluster, openLimitCluster } from '../../lab/limit-cluster.ts';
import { eventually } from '../product/world.ts';

// Three managers and another application. `make lab-limits` also tries the limits that need idle processors.
let cluster: LimitCluster;

beforeAll(async () => {
  cluster = await openLimitCluster(process.env['FLOTILLA_TEST_MIRROR'] ?? null);
});
afterAll(() => cluster.lab.close());

async function expectUndisturbed(name: string, one: LimitCase): Promise<void> {
  const before = await cluster.state();
  for await (const { command, problem } of cluster.attempt(name, one))
    expect(problem, command).toBeNull();
  expect(await cluster.state()).toBe(before);
}

test.for(['rtp', 'secrets'] as const)(
  'at the limit, %s can be deployed, inspected, updated and removed without an election',
  { timeout: 300_000 },
  (name) => expectUndisturbed(name, casesAtLimits[name]),
);

test.for(Object.entries(casesAboveLimits))('%s is refused, and changes nothing', ([name, one]) =>
  expectUndisturbed(name, one),
);

test('`why` shows the last output and health check of a container on another node', async () => {
  const [first] = cluster.lab.machines;
  const one = {
    image: 'busybox',
    command: ['sh', '-c', 'echo no database; exec sleep 9999'],
    healthcheck: { test: 'echo not ready; false', interval: '200ms', retries: 1 },
    stop_grace_period: '0s',
    deploy: { placement: { constraints: ['node.hostname==node3'] } },
  };
  await first?.ok(['compose', '-p', 'ill', '-f', '-', 'up', '-d'], {
    input: JSON.stringify({ services: { one } }),
  });
  const why = await eventually(
    async () => (await first?.ok(['why', 'ill_one'])) ?? '',
    (text) => text.includes('said: not ready'),
  );
  expect(why).toMatch(/the last output of ill-one-1:\s+no database/);
});
