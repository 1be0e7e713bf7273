// Prints how long a node's network takes to follow one changed container among 50,000, as JSON: see `ChangeFigures`.
import { mkdtempSync, rmSync } from 'node:fs';
import { Agent } from '../../src/agent/agent.ts';
import { silentLog } from '../../src/base/log.ts';
import { runAtOnce } from '../../src/base/pacer.ts';
import { patch, put } from '../../src/cluster/decide/draft.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { Assignments, type Receiver } from '../../src/cluster/view/assignments.ts';
import type { Change } from '../../src/model/transaction.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { memorySession } from '../../src/wire/session.ts';
import { deployment, node, service, World } from '../cluster/world.ts';
import { openLab } from '../e2e/net/lab.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { median } from './harness.ts';
import { TableChanges } from './table-changes.ts';

export type ChangeFigures = {
  /** From the changed entry in the store to the kernel's tables. */
  readonly kernelMs: number;
  /** To the node's confirmation, when names have changed, too. */
  readonly confirmedMs: number;
};

const services = 5000;
const containers = 10;
/** The first ones warm up. */
const rounds = 60;
const warmUps = 20;

/** Node 1 has one container, on a network with all others, which are on four nodes. */
function largeCluster(): World {
  const world = new World();
  const others = ['node2', 'node3', 'node4', 'node5'];
  for (const id of others) world.join(id);
  world.connectNetworks(null);
  const driver_opts = { encrypted: 'false' };
  const networks = { default: { ipam: { config: [{ subnet: '10.64.0.0/10' }] }, driver_opts } };
  const client = service({
    deploy: { placement: { constraints: ['node.hostname==n1'] }, resources: {} },
  });
  world.up(deployment({ client, s: service() }, { project: { networks } }));
  world.settle();
  const { view } = world;
  const [network] = allOf(view, 'network');
  const one = allOf(view, 'service').find(({ name }) => name === 's');
  const [task] = allOf(view, 'task').filter(({ serviceName }) => serviceName === 's');
  if (network === undefined || one === undefined || task === undefined) throw new Error('nothing runs');
  const ipOf = (second: number, index: number): string =>
    `10.${second + (index >> 16)}.${(index >> 8) & 255}.${index & 255}`;
  const blocks = others.map((nodeId, index) => ({ nodeId, subnet: `10.${80 + index}.0.0/16` }));
  const copies = Array.from({ length: services }, (_, index): Change[] => {
    const [id, name] = [`service${index}`, `s${index}`];
    const addresses = [{ networkId: network.id, ip: ipOf(96, index + 1), ip6: null }];
    return [
      put({ ...one, id, name, addresses }),
      ...Array.from({ length: containers }, (_unused, slot) => {
        const number = index * containers + slot;
        const at = number % others.length;
        const containerId = number.toString(16).padStart(64, '0');
        return put({
          ...task,
          id: `task${(number * 7919) % 50_021}-${number}`,
          serviceId: id,
          serviceName: name,
          slot: slot + 1,
          containerId,
          containerName: `shop-${name}-${slot + 1}`,
          nodeId: others[at] ?? '',
          attachments: task.attachments.map((old) => ({
            ...old,
            ip: ipOf(80 + at, Math.floor(number / others.length) + 2),
            aliases: [`shop-${name}-${slot + 1}`, name, containerId.slice(0, 12)],
          })),
        });
      }),
    ];
  });
  const all = [
    patch<'network'>(network, { blocks: [...(network.blocks ?? []), ...blocks] }),
    ...copies.flat(),
  ];
  world.view = applyChanges(view, { revision: view.revision + 1, timeMs: 1, changes: all }).view;
  return world;
}

const lab = openLab();
lab.run('ip link add up0 type veth peer name up1; ip addr add 198.51.100.1/24 dev up0');
lab.run('ip link set up1 up; ip link set up0 up');
const folder = mkdtempSync('/dev/shm/one-change-');
const world = largeCluster();
const engine = fakeEngine({ clock: realClock });
engine.addImage('busybox');
const { agent: session, manager } = memorySession(queueMicrotask);
const assignments = new Assignments(world.view);
let sentRevision = 0;
let applied = (_revision: number): void => undefined;

const send: Receiver = (sent, revision) => {
  sentRevision = revision;
  const authority = { clusterId: 'c', incarnation: 0, term: 1, revision };
  const content = sent.sequence === 0 ? sent : (JSON.parse(JSON.stringify(sent)) as typeof sent);
  manager.send({ kind: 'update', update: { ...content, authority, succeeds: null } });
};

manager.onMessage((message) => {
  if (message.kind === 'report') commit(decideReport(world.view, message.report));
  if (message.kind === 'applied') applied(message.revision);
});
const net = lab.newNet('large');
const agent = await Agent.start({
  engine,
  net,
  clock: realClock,
  random: seededRandom(1),
  log: silentLog,
  session,
  facts: { ...node, address: '198.51.100.1' },
  defer: (callback) => void setImmediate(callback),
  hostNames: () => ({
    hostResolvConf: 'nameserver 1.1.1.1\n',
    hostsFileOfHost: '127.0.0.1 localhost\n',
  }),
  dataDir: `${folder}/data`,
  runDir: `${folder}/run`,
  requestImage: null,
});
const tables = new TableChanges();

function confirmed(): Promise<void> {
  return new Promise((resolve) => {
    applied = (revision) => {
      if (revision >= sentRevision) resolve();
    };
  });
}

/** One container becomes unhealthy, or healthy again. */
function change(id: string): void {
  const task = get(world.view, 'task', id);
  if (task === undefined) throw new Error(`no task ${id}`);
  const health = task.status.health === 'unhealthy' ? 'none' : 'unhealthy';
  commit([patch<'task'>(task, { status: { ...task.status, health } })]);
}

/** Writes an entry, and sends the node what has changed for it. */
function commit(changes: readonly Change[]): void {
  const revision = world.view.revision + 1;
  const { view, events } = applyChanges(world.view, { revision, timeMs: 1, changes });
  world.view = view;
  assignments.note(view, events);
  runAtOnce(assignments.round(view));
}

try {
  const first = confirmed();
  runAtOnce(assignments.round(world.view));
  assignments.add(world.view, { nodeId: node.nodeId, versions: {} }, send);
  await first;
  await new Promise((resolve) => setTimeout(resolve, 3000));
  const ids = allOf(world.view, 'task').flatMap(({ id }) => (id.startsWith('task') ? [id] : []));
  const kernel: number[] = [];
  const whole: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const everywhere = confirmed();
    let began = 0;
    const inKernel = tables.next(() => {
      began = performance.now();
      change(ids[((round >> 1) * 997) % ids.length] ?? '');
    });
    await everywhere;
    whole.push(performance.now() - began);
    kernel.push(await inKernel);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  process.stdout.write(
    JSON.stringify({
      kernelMs: median(kernel.slice(warmUps)),
      confirmedMs: median(whole.slice(warmUps)),
    }),
  );
} finally {
  await tables.close();
  await agent.close();
  // Otherwise, its DNS server keeps running.
  await net.purge();
  await lab.clean();
  rmSync(folder, { recursive: true, force: true });
}
process.exit(0);
