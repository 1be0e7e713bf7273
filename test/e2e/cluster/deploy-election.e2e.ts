import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openLab } from '../../lab/lab.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

test('an upload reaches the leader through another manager, and is sent again after an election', async () => {
  const lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  onTestFinished(() => lab.close(), 120_000);
  const [leader, other] = lab.machines;
  await startSwarm(lab.machines);
  await leader.ok(['node', 'promote', 'node2', 'node3']);
  const cwd = join(other.dir, 'shop');
  mkdirSync(cwd);
  const files = {
    picture: randomBytes(20_000_000),
    Dockerfile: 'FROM busybox\nCOPY picture /\nRUN sleep 15\nCMD ["sleep", "1d"]',
    'compose.yaml':
      'services: {web: {build: ., deploy: {placement: {constraints: [node.hostname!=node1]}}}}',
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  const deploying = other.ok(['deploy'], { cwd, env: { DOCKER_CONFIG: other.dir }, timeoutMs: 240_000 });
  await eventually(
    async () => (await other.run(['git', 'logs', 'shop'])).stdout,
    (log) => log.includes('RUN sleep'),
    120_000,
  );
  await leader.powerOff();
  expect(await deploying).toMatch(/Sending 3 files.*Sending 3 files.*Deployed shop as revision 1/s);
  expect(await other.ok('git runs shop --format {{.State}}'.split(' '))).toBe('deployed\n');
  expect(await other.ok('compose -p shop exec -T web wc -c /picture'.split(' '))).toContain('20000000');
}, 420_000);
