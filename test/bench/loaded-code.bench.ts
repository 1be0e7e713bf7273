import { statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { assert } from '../../src/base/assert.ts';
import { deployShop, idleService, makeProbe } from '../e2e/cluster/budget-rig.ts';
import { eventually } from '../e2e/product/world.ts';
import { openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { startSwarm } from '../lab/start-swarm.ts';
import { readOfProcess } from '../processes.ts';
import { type Bench, type BenchContext, type BenchLine, line, mirror, program } from './harness.ts';

const budgetsKb = { ps: 230, 'compose up -d': 900, worker: 3500 };
const dist = join(program, '../../dist');

/** The size of the code that two commands load when nothing has changed, and that a worker keeps in its memory. */
async function measure({ note }: BenchContext): Promise<BenchLine[]> {
  await using cleanup = new AsyncDisposableStack();
  const lab = cleanup.adopt(await openLab({ nodes: 2, mirror, program }), (one) => one.close());
  const [server, worker] = lab.machines;
  await deployShop(server);
  const lines: BenchLine[] = [];
  for (const [name, budgetKb] of Object.entries(budgetsKb)) {
    const read = await (name === 'worker' ? readByWorker(server, worker) : readByCommand(server, name));
    const files = [...new Set(read)]
      .filter((path) => path.startsWith(`${dist}/`) && /\.c?js$/.test(path))
      .map((path) => ({ path: relative(dist, path), bytes: statSync(path).size }))
      .sort((one, other) => other.bytes - one.bytes);
    assert(files.length > 1, 'the probe sees the files that the main program loads');
    note(`${name} loads ${files.map(({ path, bytes }) => `${path} (${bytes})`).join(', ')}`);
    const ours = files.reduce((sum, { bytes }) => sum + bytes, 0) / 1000;
    lines.push(line({ name: `loaded-code: ${name}`, unit: 'kB', ours, bar: `<= ${budgetKb}` }));
  }
  return lines;
}

async function readByCommand(server: Machine, command: string): Promise<string[]> {
  const probe = makeProbe(server);
  await server.ok(command.split(' '), { env: probe.env });
  return probe.read('files');
}

async function readByWorker(server: Machine, worker: Machine): Promise<string[]> {
  await startSwarm([server, worker]);
  // The daemon that has joined began as a single machine, so it has loaded the code of a manager.
  await worker.powerOff();
  await worker.powerOn();
  const probe = makeProbe(worker);
  await worker.ok(['info'], { env: probe.env });
  await eventually(
    () => server.ok(['node', 'ls', '--format', '{{.Status}}']),
    (states) => states === 'Ready\nReady\n',
  );
  await server.ok(['compose', '-p', 'work', '-f', '-', 'up', '-d'], {
    input: `services: {one: {${idleService}, deploy: {placement: {constraints: [node.role == worker]}}}}\n`,
  });
  // The command that has started the daemon is gone, and the process that unpacks layers ends after a pull.
  const isLasting = (path: string): boolean =>
    !/^(command\/|flotilla\.|layer-worker\.)/.test(relative(dist, path));
  // The daemon's other processes don't inherit the probe. Each of their programs is a single file.
  const programs = (): string[] =>
    worker.processes().flatMap((pid) => readOfProcess(pid, 'cmdline').split('\0'));
  // No command waits for the start of the heartbeat thread or of the name server.
  return eventually(
    () => [...probe.read('files'), ...programs()].filter(isLasting),
    (paths) =>
      ['heartbeat-worker', 'name-server'].every((name) =>
        paths.some((path) => path.startsWith(join(dist, name))),
      ),
  );
}

export const benches: readonly Bench[] = [{ name: 'loaded-code', needsRoot: true, run: measure }];
