import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../e2e/product/world.ts';
import { admit } from '../lab/admit.ts';
import { startBalancer } from '../lab/balancer.ts';
import { boot, shutDown, succeed } from '../lab/fault-steps.ts';
import { Shop } from '../lab/fault-shop.ts';
import type { Visit } from '../lab/fault-timeline.ts';
import { startWatch, type Watch } from '../lab/fault-watch.ts';
import { cutPower, type Lab, openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { type Bench, line, mirror, secondsOf } from './harness.ts';

// Faults of cheap servers, as the visitor of `make lab-faults` sees them. The shop's web server needs 25 s to start,
// and its database is on node1. Each benchmark has a new cluster, and runs once.

type Site = {
  readonly lab: Lab;
  readonly nodes: readonly Machine[];
  readonly watch: Watch;
  readonly note: (text: string) => void;
};
type Setting = {
  /** Of node2 and node3. */
  readonly role: 'manager' | 'worker';
  readonly replicas: number;
  readonly hasBalancer?: boolean;
  readonly unit: string;
  readonly bar: string;
};

/** The visitor gives up a request after 5 s. */
const lastAnswerMs = 5_500;

function scene(name: string, setting: Setting, measure: (site: Site) => Promise<number>): Bench {
  const run: Bench['run'] = async ({ note }) => {
    const lab = await openLab({
      nodes: setting.hasBalancer ? 4 : 3,
      mirror,
    });
    const [nodes, balancer] = [lab.machines.slice(0, 3), lab.machines[3]];
    let watch: Watch | undefined;
    try {
      if (balancer !== undefined) startBalancer(balancer, nodes);
      await deploy(nodes, setting);
      const visited = { ...lab, machines: balancer ? [balancer] : nodes };
      watch = await startWatch(visited, nodes[0], { hasDns: false });
      await eventually(
        () => watch?.visits.slice(-18).filter(isServed).length,
        (count) => count === 18,
        90_000,
      );
      const result = line({
        name,
        unit: setting.unit,
        bar: setting.bar,
        ours: await measure({ lab, nodes, watch, note }),
      });
      if (result.ok === false) for (const one of nodes) note(`the log of ${one.name}:\n${one.log(15)}`);
      return [result];
    } finally {
      watch?.close();
      await lab.close();
    }
  };
  return { name, needsRoot: true, run };
}

async function deploy(
  [first, ...others]: readonly Machine[],
  { role, replicas }: Setting,
): Promise<void> {
  await first.ok(['swarm', 'init']);
  for (const one of others) await admit(first, one, role);
  await eventually(
    () => first.ok(['node', 'ls']),
    (text) => text.match(/Ready/g)?.length === 3,
  );
  const shop = new Shop(join(first.dir, '..', 'shop'));
  const constraints = replicas === 1 ? ['node.hostname!=node1'] : [];
  const web = {
    entrypoint: ['sh', '-c', 'sleep 25; exec "$$@"', 'slow-start'],
    healthcheck: { start_period: '60s' },
    deploy: { mode: 'replicated', replicas, placement: { constraints } },
  };
  writeFileSync(join(shop.dir, 'compose.override.yaml'), JSON.stringify({ services: { web } }));
  await succeed(shop.up(first, {}, '--wait'));
}

const isServed = ({ error }: Visit): boolean => error === null;
const hasWeb = (machine: Machine): boolean => machine.shell("pgrep -f 'slow[-]start' || true") !== '';

/** The node of the only replica. */
function hostOf({ nodes }: Site): Machine {
  const host = nodes.find(hasWeb);
  if (host === undefined) throw new Error('no node runs the web server');
  return host;
}

/** How many of the requests that begin during `action` fail. */
async function failuresDuring(
  { watch, note }: Site,
  action: () => Promise<unknown>,
  isCounted: (visit: Visit) => boolean = () => true,
): Promise<number> {
  const fromMs = Date.now();
  await action();
  await sleep(lastAnswerMs);
  const visits = watch.visits.filter((one) => one.atMs >= fromMs && isCounted(one));
  if (visits.length === 0) throw new Error('the visitor has sent no request');
  const failed = visits.filter((one) => !isServed(one));
  note(`${failed.length} of ${visits.length} requests failed`);
  for (const { atMs, node, error } of failed.slice(0, 10))
    note(`  ${new Date(atMs).toISOString()} through ${node}: ${error}`);
  return failed.length;
}

/** A request that waits and then succeeds is no failure, so this measures the time between two answers. */
async function blip(site: Site): Promise<number> {
  const { name } = hostOf(site);
  const served = (): number =>
    site.watch.visits.filter((one) => one.node !== name && isServed(one)).length;
  site.lab.isolate(name);
  setTimeout(site.lab.heal, 5_000);
  let [count, lastMs, longestMs] = [served(), Date.now(), 0];
  for (const endMs = lastMs + 40_000; Date.now() < endMs; await sleep(20)) {
    longestMs = Math.max(longestMs, Date.now() - lastMs);
    if (served() > count) [count, lastMs] = [served(), Date.now()];
  }
  return longestMs / 1000;
}

async function reboot(machine: Machine): Promise<void> {
  await shutDown(machine);
  await sleep(10_000);
  await boot(machine);
  await sleep(10_000);
}

function rebootHost(site: Site): Promise<number> {
  const host = hostOf(site);
  return failuresDuring(
    site,
    () => reboot(host),
    ({ node }) => node !== host.name,
  );
}

/** Only the small page needs no database. */
function rebootInTurn(site: Site): Promise<number> {
  const rebootAll = async (): Promise<void> => {
    for (const one of site.nodes) await reboot(one);
  };
  return failuresDuring(site, rebootAll, ({ kind }) => kind === 'small');
}

async function breakPath(site: Site): Promise<number> {
  site.lab.lose('node2', 'node3', 100);
  site.lab.lose('node3', 'node2', 100);
  await sleep(5_000);
  return failuresDuring(site, () => sleep(20_000));
}

async function loseLargePackets(site: Site): Promise<number> {
  site.lab.loseLarge('node1', 1400);
  await sleep(30_000);
  return failuresDuring(
    site,
    () => sleep(20_000),
    ({ kind }) => kind === 'large',
  );
}

/** The shop also has to take orders afterwards. */
async function bootAlone({ nodes, watch, note }: Site): Promise<number> {
  await Promise.all(nodes.map((one) => one.powerOff()));
  const seconds = await secondsOf(async () => {
    await boot(nodes[0]);
    await eventually(
      () => hasWeb(nodes[0]) && nodes[0].shell('pgrep -x httpd || true') !== '',
      Boolean,
      90_000,
    );
  });
  const fromMs = Date.now();
  const last = (): Visit[] =>
    watch.visits.filter((one) => one.atMs > fromMs && one.node === 'node1').slice(-9);
  await eventually(last, (visits) => visits.filter(isServed).length === 9, 60_000);
  note((await nodes[0].run(['status'])).stdout);
  return seconds;
}

async function loseHost(site: Site): Promise<number> {
  const host = hostOf(site);
  const other = site.nodes[host.name === 'node2' ? 2 : 1];
  await other.ok(['pull', 'busybox']);
  await cutPower(site.lab, host);
  return secondsOf(() => eventually(() => hasWeb(other), Boolean));
}

const lossless = { unit: 'requests failed', bar: '<= 0' } as const;

export const benches: readonly Bench[] = [
  scene(
    'servers/blip',
    { role: 'manager', replicas: 1, unit: 's without an answer', bar: '<= 7' },
    blip,
  ),
  scene('servers/reboot', { role: 'manager', replicas: 1, ...lossless }, rebootHost),
  scene(
    'servers/balancer',
    { role: 'manager', replicas: 2, hasBalancer: true, ...lossless },
    rebootInTurn,
  ),
  scene('servers/broken-path', { role: 'worker', replicas: 3, ...lossless }, breakPath),
  scene('servers/mtu', { role: 'worker', replicas: 3, ...lossless }, loseLargePackets),
  scene('servers/no-quorum', { role: 'manager', replicas: 3, unit: 's', bar: '<= 45' }, bootAlone),
  scene('servers/power-cut', { role: 'worker', replicas: 1, unit: 's', bar: '<= 3.7' }, loseHost),
];
