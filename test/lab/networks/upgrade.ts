import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../e2e/product/world.ts';
import { runProcess } from '../../run-process.ts';
import { startBalancer } from '../balancer.ts';
import type { Lab } from '../lab.ts';
import type { Machine } from '../machine.ts';
import { loadText, startLoad } from '../start-load.ts';
import { routerAddressOf } from '../switch.ts';
import { print, stepMsMax, untilShown } from './shop.ts';

const web = {
  image: 'busybox',
  init: true,
  restart: 'always',
  command: 'httpd -f -h /etc',
  healthcheck: { test: 'wget -qO- 127.0.0.1/hostname', start_period: '60s', start_interval: '1s' },
  'x-ingress': [{ host: 'shop.test', port: 80, tls: 'off' }],
  deploy: { replicas: 3 },
};

/**
 * Three managers of version 0.3.0, each behind its own NAT and 80 ms from the others, are upgraded and then rebooted
 * in turn. The fourth machine has the balancer and the visitors.
 */
export async function upgradeAndReboot(lab: Lab): Promise<void> {
  const [nodes, outside] = [lab.machines.slice(0, 3), lab.machines[3]];
  const publicOf = (one: Machine): string => routerAddressOf(nodes.indexOf(one) + 1);
  for (const [index, one] of nodes.entries()) {
    await lab.moveBehind(one.name, index + 1, { isForwarding: true });
    // A round trip passes two routers twice.
    await lab.delay(`router${index + 1}`, 20);
  }
  const balancer = startBalancer(outside, nodes, publicOf);
  await startRelease(nodes, publicOf);
  const untilBalanced = () => eventually(balancer.healthy, (names) => names.length === 3, stepMsMax);
  await untilBalanced();
  appendFileSync(join(outside.dir, 'hosts'), `${outside.address} shop.test\n`);
  const load = startLoad(outside, Array(3).fill('http://shop.test/hostname'), 'load.ts', 50);
  for (const isReboot of [false, true])
    for (const one of nodes) {
      print(`${new Date().toISOString()} ${one.name} is ${isReboot ? 'rebooted' : 'upgraded'}`);
      await endDaemon(one, isReboot ? 'SIGUSR2' : 'SIGTERM');
      if (isReboot) await one.powerOff().then(() => one.powerOn());
      await untilShown(one, 'node ls', /(?:Ready +Active +(?:Leader|Reachable)[^]*){3}/);
      await untilShown(one, 'status', /3\/3[^]*No problems/);
      await untilBalanced();
    }
  const results = await load.end();
  print(loadText(results));
  assert.deepEqual(
    results.flatMap((one) => one.failures),
    [],
  );
}

async function startRelease(
  [first, ...others]: readonly Machine[],
  publicOf: (one: Machine) => string,
): Promise<void> {
  const build = join(import.meta.dirname, '../../../scripts/build-release.sh');
  const program = execFileSync(build, ['9a7bd0f6'], { encoding: 'utf8' }).trim();
  const old = async (on: Machine, line: string, input = ''): Promise<string> => {
    const ran = await runProcess(() => on.start([program, ...line.split(' ')]), {
      input,
      timeoutMs: stepMsMax,
    });
    assert.equal(ran.code, 0, ran.stderr);
    return ran.stdout.trim();
  };
  await old(first, `swarm init --advertise-addr ${publicOf(first)}`);
  const token = await old(first, 'swarm join-token -q manager');
  for (const one of others)
    await old(one, `swarm join --token ${token} --advertise-addr ${publicOf(one)} ${publicOf(first)}`);
  await old(first, 'compose -p shop -f - up -d --wait', JSON.stringify({ services: { web } }));
}

/** SIGUSR2 tells the daemon that its machine shuts down. */
async function endDaemon(machine: Machine, signal: NodeJS.Signals): Promise<void> {
  const pid = machine.shell('cat $FLOTILLA_RUN/daemon.pid').trim();
  machine.signalDaemon(signal);
  await eventually(
    () => machine.shell(`cat /proc/${pid}/cmdline 2>/dev/null || true`),
    (text) => text === '',
    stepMsMax,
  );
}
