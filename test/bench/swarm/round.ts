import { once } from 'node:events';
import { get } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../e2e/product/world.ts';
import { cutPower, type Lab, openLab } from '../../lab/lab.ts';
import { program } from '../harness.ts';
import { runProcess } from '../../run-process.ts';
import { secondsOf } from '../harness.ts';
import { exclusivePssBytes, programOf } from '../process-set.ts';
import { endpointMode, type StartNode, type SwarmNode } from './products.ts';

export type Figure = { readonly name: string; readonly unit: 's' | 'MB'; readonly value: number };
type Task = {
  ID: string;
  NodeID: string;
  DesiredState: string;
  Status: { State: string };
};

const images = ['busybox', 'nginx:stable', 'node:26-slim', 'postgres:15', 'redis:8'];
const waitMsMax = 180_000;
const settleMs = 10_000;

/** Takes a new cluster of three managers and a worker through every step. All nodes have the images beforehand. */
export async function* measureRound(start: StartNode, mirror: string): AsyncGenerator<Figure> {
  const lab = await openLab({ nodes: 4, mirror, program });
  try {
    const registry = lab.relay(Number(new URL(mirror).port));
    const nodes = await Promise.all(lab.machines.map((one) => start(one, registry)));
    for (const image of images) await Promise.all(nodes.map((one) => one.run(`pull -q ${image}`)));
    const [first, ...others] = nodes;
    const worker = nodes[3];
    await first.run(`swarm init --advertise-addr ${first.machine.address}`);
    for (const one of others) {
      const token = await first.run(`swarm join-token -q ${one === worker ? 'worker' : 'manager'}`);
      await one.run(`swarm join --token ${token} ${first.machine.address}`);
    }
    await until(
      () => first.run('node ls --format {{.Status}}'),
      (text) => text.match(/Ready/g)?.length === nodes.length,
    );
    yield await deployExample(first);
    await deploy(first, { replicas: 10, version: 1 });
    await sleep(settleMs);
    yield memoryOf('manager', first);
    yield memoryOf('worker', worker);
    yield {
      name: 'scale-10-to-100',
      unit: 's',
      value: await deploy(first, { replicas: 100, version: 1 }),
    };
    await deploy(first, { replicas: 30, version: 1 });
    await untilContainers(nodes, 30);
    const old = await untilRunning(first, 30, () => true);
    yield {
      name: 'update-30',
      unit: 's',
      value: await deploy(first, { replicas: 30, version: 2 }, old),
    };
    await sleep(settleMs);
    yield await loseWorker(lab, first, worker);
    yield await loseLeader(lab, nodes.slice(0, 3));
  } finally {
    await lab.close();
  }
}

function until<T>(ask: () => Promise<T>, isWanted: (answer: T) => boolean): Promise<T> {
  return eventually(ask, isWanted, waitMsMax);
}

async function timeOf(name: string, action: () => Promise<unknown>): Promise<Figure> {
  return { name, unit: 's', value: await secondsOf(action) };
}

/** Everything outside of containers. `cat` keeps the simulated machine running. */
function memoryOf(role: string, { machine }: SwarmNode): Figure {
  const pids = machine.processes().filter((pid) => programOf(pid) !== 'cat');
  return { name: `${role}-memory`, unit: 'MB', value: exclusivePssBytes(pids) / 1e6 };
}

async function read<T>({ socketPath }: SwarmNode, path: string): Promise<T> {
  const [response] = await once(get({ socketPath, path, agent: false }), 'response');
  const body = await json(response);
  if (response.statusCode !== 200) throw new Error(`${path}: ${JSON.stringify(body)}`);
  return body as T;
}

/** Returns their IDs. NOTE: Docker's own commands would wait five more seconds to verify the tasks. */
async function untilRunning(
  manager: SwarmNode,
  count: number,
  isCounted: (task: Task) => boolean,
): Promise<string[]> {
  const running = (tasks: Task[]): Task[] =>
    tasks.filter(
      (one) => one.DesiredState === 'running' && one.Status.State === 'running' && isCounted(one),
    );
  const tasks = await until(
    () => read<Task[]>(manager, '/tasks'),
    (all) => running(all).length === count,
  );
  return running(tasks).map((one) => one.ID);
}

/** Removals continue in the background, and would slow down the next step. */
async function untilContainers(nodes: readonly SwarmNode[], count: number): Promise<void> {
  const ids = async (): Promise<string[]> => {
    const lists = await Promise.all(
      nodes.map((one) => read<{ Id: string }[]>(one, '/containers/json?all=1')),
    );
    return lists.flat().map((one) => one.Id);
  };
  await until(ids, (all) => new Set(all).size <= count);
}

/** Until a request passes through nginx and the API to both databases. */
async function deployExample(manager: SwarmNode): Promise<Figure> {
  const { machine } = manager;
  const start = await manager.prepareExample();
  const curl = ['curl', '-fsS', '--max-time', '1', `http://${machine.address}:8080/api/notes`];
  const figure = await timeOf('deploy-fullstack', async () => {
    await start();
    await untilRunning(manager, 5, () => true);
    await until(
      () => runProcess(() => machine.start(curl), {}),
      ({ code }) => code === 0,
    );
  });
  await manager.run('stack rm fullstack');
  await untilRunning(manager, 0, () => true);
  return figure;
}

/** Returns the seconds until the tasks run. Flotilla's command ends later, because it monitors an update. */
async function deploy(
  manager: SwarmNode,
  { replicas, version }: { readonly replicas: number; readonly version: number },
  replacedIds: readonly string[] = [],
): Promise<number> {
  const one = {
    image: 'busybox',
    init: true,
    command: ['sleep', '9999'],
    environment: { VERSION: String(version) },
    deploy: {
      replicas,
      endpoint_mode: endpointMode(),
      update_config: { parallelism: 10, order: 'stop-first' },
    },
  };
  const [seconds] = await Promise.all([
    secondsOf(() => untilRunning(manager, replicas, (task) => !replacedIds.includes(task.ID))),
    manager.run('stack deploy --detach --resolve-image=never -c - many', {
      input: JSON.stringify({ services: { one } }),
    }),
  ]);
  return seconds;
}

/** From the power cut until its containers run elsewhere. */
async function loseWorker(lab: Lab, manager: SwarmNode, { machine }: SwarmNode): Promise<Figure> {
  const { ID: nodeId } = await read<{ ID: string }>(manager, `/nodes/${machine.name}`);
  const tasks = await read<Task[]>(manager, '/tasks');
  if (!tasks.some((one) => one.NodeID === nodeId && one.DesiredState === 'running'))
    throw new Error(`${machine.name} has no container to lose`);
  return timeOf('node-lost', async () => {
    await cutPower(lab, machine);
    await untilRunning(manager, 30, (task) => task.NodeID !== nodeId);
  });
}

/** From the power cut until another manager accepts a change. */
async function loseLeader(lab: Lab, managers: readonly SwarmNode[]): Promise<Figure> {
  const roles = await managers[0].run('node ls --format {{.Hostname}}={{.ManagerStatus}}');
  const leader = managers.find(({ machine }) => roles.includes(`${machine.name}=Leader`));
  const other = managers.find((one) => one !== leader);
  if (leader === undefined || other === undefined) throw new Error(`there is no leader: ${roles}`);
  // A command that was sent to the lost leader may hang for longer than the election takes.
  const change = (): Promise<string | null> =>
    other
      .run(`node update --label-add changed=1 ${other.machine.name}`, { timeoutMs: 3_000 })
      .then(() => null, String);
  return timeOf('leader-lost', async () => {
    await cutPower(lab, leader.machine);
    await until(change, (failure) => failure === null);
  });
}
