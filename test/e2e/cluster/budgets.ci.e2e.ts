import { mkdtempSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { assert } from '../../../src/base/assert.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { readOfProcess } from '../../processes.ts';
import { eventually, home } from '../product/world.ts';

/** Bytes by the name of a file in dist/, without its hash. Files with the same name are added up. */
type Code = Readonly<Record<string, number>>;

/**
 * Calls and writes must match exactly. The sum of `code` may differ by `headroomPercent`; its single files are
 * only listed so that a failure can say which of them have changed.
 */
const budgets = {
  ps: {
    calls: ['GET /v1/containers'],
    writes: 0,
    code: {
      common: 162518,
      filters: 2722,
      lists: 40405,
      main: 251,
      ps: 1826,
      'rolldown-runtime': 1014,
      flotilla: 2072,
    },
  },
  'compose up -d': {
    calls: [
      'GET /v1/projects/shop/override',
      'POST /v1/projects/shop/variables/values',
      'POST /v1/projects/shop/up',
    ],
    writes: 0,
    code: {
      'add-to-file': 1156,
      'as-stack': 1414,
      borrowed: 461,
      changes: 27953,
      common: 155837,
      deployment: 3472,
      diagnostics: 12417,
      flags: 1077,
      images: 5083,
      'keep-source': 5577,
      main: 251,
      'mount-table': 820,
      'older-leader': 2833,
      'other-flags': 2088,
      'other-nodes': 931,
      plan: 1942,
      program: 29989,
      project: 372965,
      'project-files': 157796,
      'project-source': 659,
      'pull-policy': 638,
      revisions: 3916,
      'rolldown-runtime': 1014,
      'scan-flags': 522,
      'short-syntax': 8752,
      'stored-source': 3115,
      up: 6848,
      'up-options': 5042,
      vulnerability: 1006,
      flotilla: 2072,
    },
  },
  worker: {
    code: {
      'disk-mark': 691,
      'path-watch': 6244,
      'reachable-state': 1834,
      client: 1276,
      'on-node': 8065,
      report: 690,
      'rolldown-runtime': 1014,
      daemon: 3100618,
      'heartbeat-worker': 1018,
      'name-server': 85988,
    },
  },
};
const headroomPercent = 3;

const howToAccept = `If the change is intended, update \`budgets\` in ${relative(home, import.meta.filename)}.`;
const dist = join(home, 'dist');
const service = 'image: busybox, command: [sleep, "7000"]';

let lab: Lab;
/** A single machine, until the last test makes it a manager. */
let server: Machine;
let worker: Machine;

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  const [first, second] = lab.machines;
  assert(first !== undefined && second !== undefined, 'the lab has two machines');
  [server, worker] = [first, second];
  // Two services show a call or a write that is made for each service.
  writeFileSync(
    join(server.dir, 'compose.yaml'),
    `name: shop\nservices: {web: {${service}}, db: {${service}}}\n`,
  );
  await server.ok(['compose', 'up', '-d']);
});
afterAll(() => lab.close());

test.for(['ps', 'compose up -d'] as const)(
  '`%s` keeps its budgets when nothing has changed',
  async (command) => {
    const budget = budgets[command];
    const args = command.split(' ');
    const probe = makeProbe(server);
    await server.ok(args, { env: probe.env });
    expectCode(codeOf(probe.read('files')), budget.code);
    expect
      .soft(
        probe.read('calls').sort(),
        `The calls to the daemon have changed. Only make a call where its answer is needed. ${howToAccept}`,
      )
      .toEqual(budget.calls.toSorted());
    expect
      .soft(
        await writesOf(args),
        `The number of writes to the store has changed. Each write waits for the disk. ${howToAccept}`,
      )
      .toBe(budget.writes);
  },
);

test('a worker that runs a container keeps its budget', async () => {
  await startSwarm([server, worker]);
  // The daemon that has joined began as a single machine, so it has loaded the code of a manager.
  await worker.powerOff();
  await worker.powerOn();
  const probe = makeProbe(worker);
  await worker.ok(['info'], { env: probe.env });
  await expect.poll(() => server.ok(['node', 'ls', '--format', '{{.Status}}'])).toBe('Ready\nReady\n');
  await server.ok(['compose', '-p', 'work', '-f', '-', 'up', '-d'], {
    input: `services: {one: {${service}, deploy: {placement: {constraints: [node.role == worker]}}}}\n`,
  });
  // The command that has started the daemon is gone, and the process that unpacks layers ends after a pull.
  const isLasting = (path: string): boolean =>
    !/^(command\/|flotilla\.|layer-worker\.)/.test(relative(dist, path));
  // The daemon's other processes don't inherit the probe. Each of their programs is a single file.
  const programs = (): string[] =>
    worker.processes().flatMap((pid) => readOfProcess(pid, 'cmdline').split('\0'));
  const loaded = (): Code => codeOf([...probe.read('files'), ...programs()].filter(isLasting));
  // No command waits for the start of the heartbeat thread.
  expectCode(await eventually(loaded, (code) => 'heartbeat-worker' in code), budgets.worker.code);
});

type Probe = {
  readonly env: Readonly<Record<string, string>>;
  readonly read: (list: 'files' | 'calls') => string[];
};

function makeProbe(machine: Machine): Probe {
  const dir = mkdtempSync(join(machine.dir, 'records-'));
  const script = join(import.meta.dirname, 'budget-probe.ts');
  return {
    env: { NODE_OPTIONS: `--require="${script}"`, BUDGET_RECORDS: dir },
    read: (list) => readFileSync(join(dir, list), 'utf8').split('\n').slice(0, -1),
  };
}

/** The daemon also writes on its own, such as after a container's start. So three runs in a row have to agree. */
async function writesOf(args: readonly string[]): Promise<number | undefined> {
  const proposals = async (): Promise<number> =>
    JSON.parse(await server.ok(['store', 'status', '--format', 'json'])).metrics.proposals;
  const counts: number[] = [];
  let before = await proposals();
  while (counts.length < 3 || new Set(counts.slice(-3)).size > 1) {
    expect(counts.length, `The number of writes varies: ${counts.join(', ')}`).toBeLessThan(20);
    await server.ok(args);
    const after = await proposals();
    counts.push(after - before);
    before = after;
  }
  return counts.at(-1);
}

function codeOf(paths: readonly string[]): Code {
  const code: Record<string, number> = {};
  for (const path of new Set(paths.toSorted())) {
    if (!path.startsWith(`${dist}/`) || !/\.c?js$/.test(path)) continue;
    const name = relative(dist, path).replace(/^\w+\/(.+)-[\w-]{8}\.cjs$|\.c?js$/, '$1');
    code[name] = (code[name] ?? 0) + statSync(path).size;
  }
  return code;
}

/** Less code fails, too: a saving must not become headroom, and a probe that misses files must not pass. */
function expectCode(loaded: Code, budget: Code): void {
  const sumOf = (code: Code): number => Object.values(code).reduce((sum, bytes) => sum + bytes, 0);
  const growthOf = (name: string): number => (loaded[name] ?? 0) - (budget[name] ?? 0);
  const growthBytes = sumOf(loaded) - sumOf(budget);
  const message = [
    `${sumOf(loaded)} bytes of code are loaded, and the budget is ${sumOf(budget)} ± ${headroomPercent}%.`,
    ...Object.keys({ ...budget, ...loaded })
      .filter((name) => growthOf(name) !== 0)
      .sort((one, other) => growthOf(other) - growthOf(one))
      .map((name) => `  ${name}: ${budget[name] ?? 'not loaded'} → ${loaded[name] ?? 'not loaded'}`),
    ...(growthBytes > 0
      ? ['Load rarely needed code with `await import(…)`, or see `groups` in build/bundle.ts.']
      : []),
    howToAccept,
    `  code: ${JSON.stringify(loaded)}`,
    'The difference in bytes',
  ].join('\n');
  expect
    .soft(Math.abs(growthBytes), message)
    .toBeLessThanOrEqual(Math.round((sumOf(budget) * headroomPercent) / 100));
}
