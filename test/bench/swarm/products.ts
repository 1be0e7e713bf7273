import { cpSync, existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../e2e/product/world.ts';
import type { Machine } from '../../lab/machine.ts';
import { runProcess, type RunOptions } from '../../run-process.ts';
import { program } from '../harness.ts';
import { home } from '../ours.ts';
import { installPeers } from '../peers/docker.ts';

/** A machine with either daemon. Both take Docker's commands, and serve its API. */
export type SwarmNode = {
  readonly machine: Machine;
  readonly socketPath: string;
  /** Errors: if the exit code is not 0. */
  readonly run: (args: string, options?: RunOptions) => Promise<string>;
  /** Returns a function that deploys examples/fullstack, so that this node serves it on port 8080. */
  readonly prepareExample: () => Promise<() => Promise<unknown>>;
};

/** `registry`: host:port of a mirror of docker.io. */
export type StartNode = (machine: Machine, registry: string) => Promise<SwarmNode>;

const example = join(home, 'examples', 'fullstack');

/** Swarm needs the kernel's IPVS for virtual addresses. */
export function endpointMode(): string {
  return existsSync('/proc/net/ip_vs') ? 'vip' : 'dnsrr';
}

function runner(machine: Machine, command: readonly string[]): SwarmNode['run'] {
  return async (args, options = {}) => {
    const start = () => machine.start([...command, ...args.split(' ')], options);
    const ran = await runProcess(start, { timeoutMs: 300_000, ...options });
    if (ran.code !== 0) throw new Error(`${machine.name}: ${command.at(-1)} ${args}: ${ran.stderr}`);
    return ran.stdout.trim();
  };
}

export const startFlotilla: StartNode = async (machine) => {
  const run = runner(machine, [program]);
  await run('info');
  return {
    machine,
    run,
    socketPath: machine.pathOnHost(join(machine.dir, 'run', 'docker.sock')),
    prepareExample: async () => () => run('compose up -d', { cwd: example }),
  };
};

export const startDockerEngine: StartNode = async (machine, registry) => {
  const { dir, enterArgv } = await installPeers();
  // The same programs, with a /run and a /share for each machine.
  const own = join(machine.dir, 'peers');
  cpSync(example, join(own, 'share', 'fullstack'), { recursive: true });
  symlinkSync(join(dir, 'sid'), join(own, 'sid'));
  const enter = ['env', `PEERS_DIR=${own}`, ...enterArgv];
  const flags = [
    '--data-root=/share/data',
    `--registry-mirror=http://${registry}`,
    `--insecure-registry=${registry}`,
  ];
  let log = '';
  const daemon = machine.startConfined([...enter, 'dockerd', ...flags]);
  for (const stream of [daemon.stdout, daemon.stderr])
    stream?.on('data', (chunk) => (log = (log + chunk).slice(-4000)));
  await eventually(
    () => log,
    (text) => text.includes('API listen on') || daemon.exitCode !== null,
    120_000,
  );
  if (daemon.exitCode !== null) throw new Error(`dockerd has ended: ${log}`);
  const run = runner(machine, [...enter, 'docker']);
  const prepareExample: SwarmNode['prepareExample'] = async () => {
    const config = await machine.ok(['compose', 'config', '--format', 'json'], { cwd: example });
    const stack = asStack(JSON.parse(config.replaceAll(example, '/share/fullstack')), machine.name);
    writeFileSync(join(own, 'share', 'stack.json'), JSON.stringify(stack));
    return () => run('stack deploy --detach --resolve-image=never -c /share/stack.json fullstack');
  };
  return { machine, run, socketPath: join(own, 'run', 'docker.sock'), prepareExample };
};

/** Swarm has no `depends_on`: a service that starts too early fails, and is started again. */
function asStack(project, hostname: string): unknown {
  delete project.name;
  for (const service of Object.values<Record<string, object | null>>(project.services)) {
    delete service.depends_on;
    for (const key of ['command', 'entrypoint']) if (service[key] === null) delete service[key];
    service.deploy = { ...service.deploy, endpoint_mode: endpointMode() };
  }
  const { web, migrate } = project.services;
  migrate.deploy.restart_policy = { condition: 'on-failure' };
  web.ports = [{ target: 80, published: 8080, mode: 'host' }];
  web.deploy.placement = { constraints: [`node.hostname==${hostname}`] };
  return project;
}
