import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

// What a worker gets, and when it gets nothing any more. The tests build on each other.
let lab: Lab;
let [manager, worker, hidden]: Machine[] = [];
let join: readonly string[] = [];

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker, hidden] = lab.machines;
  join = await startSwarm([manager, worker]);
});
afterAll(() => lab.close());

test('a node that accepts no connections joins, and managers reach its containers', async () => {
  hidden?.shell(
    'nft add table inet wall; ' +
      "nft add chain inet wall in '{ type filter hook input priority -10; policy accept; }'; " +
      'nft add rule inet wall in iifname eth0 ct state new drop',
  );
  await hidden?.ok(join);
  const input = `
services:
  one:
    image: busybox
    network_mode: none
    command: [sh, -c, "echo here; exec sleep 600"]
    stop_grace_period: 0s
    deploy: {replicas: 3}
`;
  await manager?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], { input });
  const name = (await hidden?.ok(['ps', '--format', '{{.Names}}']))?.trim() ?? '';
  expect(name).toMatch(/^app-one-\d$/);
  expect(await manager?.ok(['logs', name])).toBe('here\n');
  expect(await manager?.ok(['exec', name, 'echo', 'there'])).toBe('there\n');
});

test('only nodes with a container that uses a secret get it, and keep it in memory', async () => {
  const content = 'k3yh0le-k3yh0le';
  await manager?.ok(['secret', 'create', 'key', '-'], { input: content });
  const input = `
services:
  one:
    image: busybox
    network_mode: none
    command: [sleep, "600"]
    stop_grace_period: 0s
    secrets: [key]
    deploy: {placement: {constraints: [node.hostname==node2]}}
secrets: {key: {external: true}}
`;
  await manager?.ok(['compose', '-p', 'safe', '-f', '-', 'up', '-d'], { input });
  expect(await manager?.ok(['exec', 'safe-one-1', 'cat', '/run/secrets/key'])).toBe(content);
  const filesWith = (machine: Machine | undefined, dir: string): string =>
    machine?.shell(`grep -rls ${content} ${machine.dir}/${dir} || true`) ?? '';
  expect(filesWith(worker, 'run')).not.toBe('');
  expect(filesWith(hidden, 'run')).toBe('');
  for (const machine of lab.machines) expect(filesWith(machine, 'root')).toBe('');
});

test('a removed node is cut off within two seconds', async () => {
  const openSessions = (): number =>
    Number(worker?.shell(`ss -Htn state established dst ${manager?.address} | wc -l`));
  expect(openSessions()).toBeGreaterThan(0);
  await manager?.ok(['node', 'rm', '--force', 'node2']);
  const startMs = performance.now();
  await eventually(
    async () => openSessions(),
    (count) => count === 0,
  );
  expect(performance.now() - startMs).toBeLessThan(2_000);
  // Its certificate is still valid.
  const token = (await manager?.ok(['swarm', 'access-token', '-q']))?.trim() ?? '';
  const ran = await worker?.run(['node', 'ls'], { env: { FLOTILLA_ACCESS_TOKEN: token } });
  expect(ran?.stderr).toContain('DAEMON_NOT_ADMITTED');
});
