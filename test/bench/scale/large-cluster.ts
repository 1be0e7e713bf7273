import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, createClient } from '../../../src/api/client.ts';
import { upProject } from '../../../src/api/deploy.ts';
import { listServices } from '../../../src/api/services.ts';
import type { Deployment } from '../../../src/model/deployment.ts';
import type { Service } from '../../../src/model/project.ts';
import { httpTransport } from '../../../src/wire/http-client.ts';
import { deployment, service } from '../../cluster/world.ts';
import { openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import type { Counts } from './simulated-agent.ts';
import { mirror, program } from '../harness.ts';

/** Each application has one network and `servicesPerApplication` services. */
export type Size = { readonly nodes: number; readonly applications: number; readonly replicas: number };

export const servicesPerApplication = 5;

export function tasksOf({ applications, replicas }: Size): number {
  return applications * servicesPerApplication * replicas;
}

/** A machine with the real daemon. */
export type RealManager = {
  readonly machine: Machine;
  readonly pid: number;
  readonly client: Client<unknown>;
};

export type LargeCluster = {
  /** Only the first one is part of the cluster at the beginning. */
  readonly managers: readonly [RealManager, ...RealManager[]];
  readonly counts: () => Counts;
  /** Resolves when all agents have joined, and have their first assignments. */
  readonly joinAgents: () => Promise<void>;
  /** Errors: if it takes too long, or the agents have ended. */
  readonly until: (what: string, isReached: () => boolean | Promise<boolean>) => Promise<void>;
  readonly close: () => Promise<void>;
};

const agentsSubnet = '198.19.0.0/16';
const nodesPerToken = 100;
const waitMsMax = 600_000;
const requestsAtOnce = 50;
/** The same for every size, so ten times the replicas are ten times the steps. */
const updateParallelism = 50;

/** Managers that run no containers, and one more machine for all simulated agents. */
export async function openLargeCluster(size: Size, managerCount: number): Promise<LargeCluster> {
  const lab = await openLab({
    nodes: managerCount + 1,
    mirror,
    program,
  });
  try {
    const host = lab.machines[managerCount];
    if (host === undefined) throw new Error('the lab has no machine for the agents');
    host.shell(`ip route add local ${agentsSubnet} dev lo`);
    const [first, ...others] = await Promise.all(
      lab.machines.slice(0, managerCount).map((one) => startManager(one, { host, size })),
    );
    if (first === undefined) throw new Error('the lab has no manager');
    for (const command of [
      'pull busybox',
      'swarm init',
      `node update --availability drain ${first.machine.name}`,
    ])
      await first.machine.ok(command.split(' '));
    return { managers: [first, ...others], ...agentsOn(host, first.machine, size), close: lab.close };
  } catch (error) {
    await lab.close();
    throw error;
  }
}

async function startManager(
  machine: Machine,
  { host, size }: { readonly host: Machine; readonly size: Size },
): Promise<RealManager> {
  // The default pools only have 31 networks.
  const prefixLength = 32 - Math.ceil(Math.log2(2 * servicesPerApplication * size.replicas));
  machine.configure({ addressPools: [{ cidr: '10.0.0.0/8', prefixLength }] });
  machine.shell(`ip route add ${agentsSubnet} via ${host.address}`);
  // As the systemd service does. NODE_OPTIONS is for profilers.
  const command = `exec flotilla daemon --ready-fd 3 3>&1 >>root/daemon.log 2>&1`;
  const daemon = machine.start(['sh', '-c', command], {
    env: { NODE_OPTIONS: process.env['NODE_OPTIONS'] ?? '' },
  });
  await once(daemon.stdout ?? daemon, 'readable');
  const pid = daemonPid(machine);
  const socketPath = `/proc/${pid}/root${join(machine.dir, 'run', 'flotilla.sock')}`;
  return { machine, pid, client: createClient(httpTransport({ socketPath })) };
}

/** As this host sees it. */
export function daemonPid(machine: Machine): number {
  const [inner = '', namespace] = machine
    .shell(`echo $(cat ${join(machine.dir, 'run', 'daemon.pid')}) $(readlink /proc/self/ns/pid)`)
    .trim()
    .split(' ');
  const isDaemon = (pid: string): boolean => {
    try {
      const isOfMachine = readlinkSync(`/proc/${pid}/ns/pid`) === namespace;
      return (
        isOfMachine &&
        new RegExp(`^NSpid:.*\\s${inner}$`, 'm').test(readFileSync(`/proc/${pid}/status`, 'utf8'))
      );
    } catch {
      // It has ended.
      return false;
    }
  };
  return Number(readdirSync('/proc').find((name) => /^\d+$/.test(name) && isDaemon(name)));
}

function agentsOn(
  host: Machine,
  manager: Machine,
  size: Size,
): Pick<LargeCluster, 'counts' | 'joinAgents' | 'until'> {
  let line = 'null';
  let failure: string | null = null;
  const counts = (): Counts => JSON.parse(line);
  const until: LargeCluster['until'] = async (what, isReached) => {
    for (const endMs = performance.now() + waitMsMax; !(await isReached()); await sleep(100))
      if (failure !== null || performance.now() > endMs)
        throw new Error(`it never happened that ${what}: ${failure ?? line}\n${manager.log(15)}`);
  };
  const joinAgents = async (): Promise<void> => {
    const tokens: string[] = [];
    while (tokens.length * nodesPerToken < size.nodes)
      tokens.push((await manager.ok(['swarm', 'join-token', '-q', 'worker'])).trim());
    const script = join(import.meta.dirname, 'agents.ts');
    const child = host.start([process.execPath, script, manager.address, String(size.nodes), ...tokens]);
    let errors = '';
    child.stderr?.on('data', (chunk: Buffer) => void (errors += chunk.toString()));
    child.on('close', () => void (failure = `the agents have ended: ${errors}`));
    if (child.stdout !== null) createInterface(child.stdout).on('line', (next) => void (line = next));
    await until('all agents joined', () => line !== 'null' && counts().sessions >= size.nodes);
  };
  return { counts, joinAgents, until };
}

/** Resolves when all tasks are stored with their nodes and addresses: `up` reports no progress before that. */
export async function deployAll({ client }: RealManager, size: Size): Promise<void> {
  const names = Array.from({ length: size.applications }, (_, index) => `app${index}`).values();
  const deployInTurn = async (): Promise<void> => {
    for (const project of names) {
      const body = { deployment: applicationOf(project, size), goal: 'started' } as const;
      for await (const event of client.events(upProject, { project, body }))
        if (event.kind === 'progress' && !event.id.startsWith('Image ')) break;
    }
  };
  await Promise.all(Array.from({ length: requestsAtOnce }, deployInTurn));
}

export type Rolling = { readonly replicas: number; readonly hasRoute?: boolean };

/** Resolves when the only service of an application runs in this version. */
export async function rollOut(
  { client }: RealManager,
  { replicas, hasRoute = false }: Rolling,
  version: number,
): Promise<void> {
  const project = 'rolling';
  const deploy = {
    resources: {},
    placement: {},
    update_config: { parallelism: updateParallelism, monitor: '0s' },
  };
  const routes = [{ host: 'shop.example.com', port: 8080, tls: 'off' }];
  const web = {
    ...serviceOf(`${project}${version}`, replicas),
    deploy,
    ...(hasRoute && { 'x-ingress': routes }),
  };
  const body = { deployment: deploymentOf(project, { web }), goal: 'started' } as const;
  for await (const event of client.events(upProject, { project, body }))
    if (event.kind === 'progress' && event.status === 'error') throw new Error(JSON.stringify(event));
}

function applicationOf(name: string, { replicas }: Size): Deployment {
  const services = Array.from({ length: servicesPerApplication }, (_, index) => [
    `service${index}`,
    serviceOf(name, replicas),
  ]);
  return deploymentOf(name, Object.fromEntries(services));
}

function serviceOf(database: string, replicas: number): Service {
  return service({
    command: ['httpd', '-f', '-p', '8080'],
    environment: { DATABASE_URL: `postgres://${database}@db/${database}`, LOG_LEVEL: 'info' },
    networks: { default: null },
    restart: 'unless-stopped',
    scale: replicas,
  });
}

function deploymentOf(name: string, services: Record<string, Service>): Deployment {
  const networks = { default: { name: `${name}_default`, ipam: {} } };
  return deployment(services, { name, project: { networks } });
}

/** The containers that are running according to the store. */
export async function runningCount({ client }: RealManager): Promise<number> {
  return (await client.call(listServices, {})).reduce((sum, one) => sum + one.runningReplicas, 0);
}
