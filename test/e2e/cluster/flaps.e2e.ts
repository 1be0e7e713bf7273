import { afterAll, beforeAll, expect, test } from 'vitest';
import { randomBelow } from '../../../src/base/random.ts';
import { seededRandom } from '../../fakes/seeded-random.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { eventually } from '../product/world.ts';

// Workers lose the others, or their power, again and again; test/cluster/flaps.long.test.ts simulates a thousand such
// changes.
let lab: Lab;
let nodes: readonly Machine[] = [];
const flaps = Number(process.env['FLAPS'] ?? 8);
const random = seededRandom(Number(process.env['SEED'] ?? 1));

const input = `
services:
  web:
    image: busybox
    init: true
    command: sh -c "hostname -i > /tmp/index.html; exec httpd -f -p 80 -h /tmp"
    restart: always
    stop_grace_period: 0s
    deploy: {replicas: 4}
  shell:
    image: busybox
    command: sleep 3600
    restart: always
    stop_grace_period: 0s
    deploy: {mode: global}
networks: {default: {driver_opts: {encrypted: "false"}}}
`;

beforeAll(async () => {
  lab = await openLab({ nodes: 4, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  nodes = lab.machines;
  await startSwarm(nodes);
  await nodes[0]?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], {
    input,
    timeoutMs: 120_000,
  });
}, 180_000);
afterAll(() => lab.close());

/** The addresses of the containers that run on a node, whatever a manager believes: `httpd -f inet 172.17.0.3`. */
function addressesOn(node: Machine): readonly string[] {
  const script = `for name in 'httpd -f' 'sleep 3600'; do for pid in $(pgrep -f "^$name"); do
    echo "$name" $(nsenter --net=/proc/$pid/ns/net ip -4 -o addr show eth0 | grep -o 'inet [0-9.]*')
  done; done`;
  return node
    .shell(script)
    .split('\n')
    .filter((line) => line.includes('inet'));
}

/** The addresses that `tasks.web` has for a container of this node. */
async function namedOn(node: Machine): Promise<readonly string[]> {
  const names = (await node.ok(['ps', '--format', '{{.Names}}'])).split('\n');
  const shell = names.find((one) => one.startsWith('app-shell-')) ?? '';
  const { stdout } = await node.run(['exec', shell, 'nslookup', 'tasks.web']);
  return [...stdout.matchAll(/^Address: ([0-9.]+)$/gm)].map((match) => match[1] ?? '').sort();
}

test(
  'nodes that come and go share no address, and names are right soon after',
  { timeout: 600_000 },
  async () => {
    const times: number[] = [];
    for (let flap = 0; flap < flaps; flap += 1) {
      const node = nodes[1 + randomBelow(random, 3)] ?? expect.unreachable();
      const isPower = randomBelow(random, 3) === 0;
      if (isPower) await node.powerOff();
      else lab.isolate(node.name);
      await new Promise((resolve) => setTimeout(resolve, 500 + randomBelow(random, 7_000)));
      if (isPower) {
        await node.powerOn();
        await node.ok(['info'], { timeoutMs: 60_000 });
      } else lab.heal();
      let steadySince = performance.now();
      const began = steadySince;
      let before = '';
      // The time until every node names exactly the containers that run, from the last change of these.
      await eventually(
        async () => {
          const all = nodes.flatMap(addressesOn);
          const addresses = all.map((one) => one.split(' ').at(-1) ?? '');
          expect(new Set(addresses).size, `an address is used twice: ${all.join(', ')}`).toBe(
            addresses.length,
          );
          if (all.join() !== before) steadySince = performance.now();
          before = all.join();
          const running = all
            .flatMap((one) => (one.startsWith('httpd') ? [one.split(' ').at(-1) ?? ''] : []))
            .sort();
          const named = await Promise.all(nodes.map(namedOn));
          return { running: running.join(), named: named.map((one) => one.join()) };
        },
        ({ running, named }) => running.split(',').length === 4 && named.every((one) => one === running),
        60_000,
      );
      const [allMs, steadyMs] = [began, steadySince].map((from) => Math.round(performance.now() - from));
      times.push(steadyMs ?? 0);
      const what = `${node.name} ${isPower ? 'off' : 'apart'}`;
      process.stdout.write(`${what}: ${allMs} ms, of these ${steadyMs} ms after the last change\n`);
    }
    // NOTE: asking all nodes takes seconds by itself if the machine is busy.
    expect(Math.max(...times)).toBeLessThan(15_000);
  },
);
