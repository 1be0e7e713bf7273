import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import { eventually } from '../product/world.ts';

// Three managers and two workers. After each fault, exactly the containers that were asked for are running.
let lab: Lab;
const copies = 8;

beforeAll(async () => {
  lab = await openLab({ nodes: 5, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  const [first, ...others] = lab.machines;
  await first?.ok(['swarm', 'init']);
  for (const [index, machine] of others.entries())
    await admit(first, machine, index < 2 ? 'manager' : 'worker');
  const file = `services: {one: {image: busybox, network_mode: none, command: [sleep, "7200"], restart: always, stop_grace_period: 0s, deploy: {replicas: ${copies}}}}\n`;
  await first?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], { input: file });
}, 120_000);
afterAll(() => lab.close());

async function running(): Promise<number> {
  const counts = lab.machines.map((one) => Number(one.shell('pgrep -fc "^sleep 7200" || true')));
  return counts.reduce((sum, one) => sum + one, 0);
}

/** Longer than the time after which a node counts as down, and its containers are replaced. */
const faultMs = 8_000;
const names = ['node1', 'node2', 'node3', 'node4', 'node5'];

const faults: Readonly<Record<string, () => void>> = {
  'two nodes are separated from the others': () => lab.isolate('node2', 'node4'),
  'the majority of the managers is separated from the workers': () =>
    lab.isolate('node1', 'node2', 'node3'),
  'a node can send, but not receive': () => {
    for (const name of names) if (name !== 'node5') lab.lose(name, 'node5', 100);
  },
  'each node only reaches its two neighbours': () => {
    for (const [from, name] of names.entries())
      for (const [to, other] of names.entries())
        if (![1, 4].includes((to - from + 5) % 5) && from !== to) lab.lose(name, other, 100);
  },
};

/** The same number for a second: nothing is started or stopped any more. */
async function expectAll(): Promise<void> {
  let steadySince = performance.now();
  await eventually(
    async () => {
      const count = await running();
      if (count !== copies) steadySince = performance.now();
      return performance.now() - steadySince;
    },
    (steadyMs) => steadyMs > 1_000,
    30_000,
  );
}

test.for(Object.entries(faults))(
  'after %s, the exact number of containers is running',
  { timeout: 60_000 },
  async ([, fault]) => {
    fault();
    await new Promise((resolve) => setTimeout(resolve, faultMs));
    lab.heal();
    const healed = performance.now();
    await expectAll();
    process.stdout.write(`after ${Math.round(performance.now() - healed)} ms\n`);
    expect(await running()).toBe(copies);
  },
);

test(
  'a database with automatic failover keeps running if only its link to the leader breaks',
  { timeout: 180_000 },
  async () => {
    const nodes = await eventually(
      async () =>
        (
          await lab.machines[0].run([
            'node',
            'ls',
            '--format',
            '{{.Hostname}} {{.ManagerStatus}} {{.Status}}',
          ])
        ).stdout,
      (text) => text.includes('Leader') && !text.includes('Down'),
    );
    const leader = lab.machines.find(({ name }) => nodes.includes(`${name} Leader`));
    const home = lab.machines.find((one) => one !== leader);
    const input = `services: {db: {image: busybox, network_mode: none, command: [sleep, "7300"], stop_grace_period: 0s, volumes: ["data:/data"], deploy: {placement: {constraints: [node.hostname==${home.name}]}}}}
volumes: {data: {x-standby: {every: 1h, failover: auto}}}`;
    await leader.ok(['compose', '-p', 'bank', '-f', '-', 'up', '-d'], { input });
    const pid = (): string => home.shell('pgrep -f "^sleep 7300"');
    const before = pid();
    lab.lose(leader.name, home.name, 100);
    lab.lose(home.name, leader.name, 100);
    // Without a leader, the node would have killed it after 15 s.
    await new Promise((resolve) => setTimeout(resolve, 17_000));
    await eventually(
      () => leader.run(['exec', 'bank-db-1', 'true']),
      ({ code }) => code === 0,
    );
    expect(pid()).toBe(before);
    lab.heal();
    await leader.ok(['compose', '-p', 'bank', 'down', '-v']);
    await expectAll();
  },
);

test('after all nodes were off, and came back in another order, it is the same', async () => {
  await Promise.all(lab.machines.map((one) => one.powerOff()));
  for (const index of [3, 1, 4, 2, 0]) {
    await lab.machines[index]?.powerOn();
    void lab.machines[index]?.run(['info']);
  }
  await expectAll();
}, 90_000);
