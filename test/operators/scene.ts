import { expect, vi } from 'vitest';
import { Cluster } from './cluster.ts';
import { runCommand } from './command.ts';
import type { Machine } from './machine.ts';
import { files } from './memory-files.ts';
import { type Behaviour, publish } from './registry.ts';
import { World } from './world.ts';

// NOTE: a test has to import this file before any other, so that the product gets these files.
vi.mock('../../src/os/files.ts', async (real) => ({
  ...(await real()),
  ...(await import('./memory-files.ts')),
}));
vi.mock('../../src/os/sync-files.ts', async (real) => ({
  ...(await real()),
  ...(await import('./memory-files.ts')),
}));
vi.mock('../../src/os/plain-file.ts', async (real) => ({
  ...(await real()),
  ...(await import('./memory-files.ts')),
}));
vi.mock('../../src/os/paths/path-entries.ts', () => import('./memory-files.ts'));
vi.mock('../../src/os/tree-size.ts', () => import('./memory-files.ts'));

/** A simulated cluster for a fixed sequence of commands. */
export async function scene(...roles: ('manager' | 'worker')[]) {
  files.clear();
  const world = new World(1);
  world.modulesLoaded = () => vi.dynamicImportSettled();
  const cluster = new Cluster(world, { started: () => undefined, finished: () => undefined });
  const machines = [cluster.begin()];
  const elect = (): void => {
    cluster.store.elect();
    world.scheduler.after(250, elect);
  };
  elect();
  await world.pass(100);
  const join = async (role: 'manager' | 'worker'): Promise<Machine> => {
    if (!cluster.isSwarm) await cluster.init(machines[0]);
    await world.pass(1_000);
    machines.push(await cluster.join(role));
    await world.pass(3_000);
    return machines.at(-1);
  };
  for (const role of roles) await join(role);
  /** The outcome, followed by the output. */
  const attempt = async (line: string, machine = machines[0], cwd = '/srv/a'): Promise<string> => {
    const [lines, from] = [[], world.trace.length];
    const onLine = (text: string): void => void lines.push(text);
    const outcome = await runCommand(cluster, {
      machine,
      cwd,
      line: line.replace(/^compose /, 'compose -f compose.yaml '),
      msMax: 200_000,
      onLine,
    });
    expect(world.failure).toBeNull();
    const errors = world.trace
      .slice(from)
      .filter((one) => !one.isDetail && /[A-Z]_[A-Z]/.test(one.text));
    return [outcome, ...lines, ...errors.map((one) => one.text)].join('\n');
  };
  const run = async (line: string, machine?: Machine, cwd?: string): Promise<string> => {
    const text = await attempt(line, machine, cwd);
    expect(text).toMatch(/^ok/);
    return text.slice(3);
  };
  const running = () => machines.flatMap((one) => one.runningContainers);
  return {
    world,
    cluster,
    machines,
    join,
    attempt,
    run,
    running,
    write: (services: object, more: object = {}) =>
      void files.set('/srv/a/compose.yaml', JSON.stringify({ name: 'app', services, ...more })),
    /** Moves the tag `latest`. */
    release: (version: number, name = 'web', behaviour: Behaviour = 'serves') =>
      publish(cluster.registry, { name, tag: 'latest', version, behaviour, volumes: [] }),
    versions: () => running().map((one) => one.version),
    ids: () => running().map((one) => one.id),
    /** `1 n1 app_data`: slot, node and sources of each container. */
    mounts: () =>
      running()
        .map(({ slot, machine, id }) => {
          const sources = machine.engine.containers
            .mounts(id)
            .map((one) => one.volumeName ?? one.source);
          return `${slot} ${machine.name} ${sources.join()}`;
        })
        .sort(),
  };
}
