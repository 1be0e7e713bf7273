import { relative } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { home } from '../product/world.ts';
import { deployShop, makeProbe } from './budget-rig.ts';

/** The exact calls and writes of each command. `make bench ONLY=loaded-code` measures the code that they load. */
const budgets = {
  ps: { calls: ['GET /v1/containers'], writes: 0 },
  'compose up -d': {
    calls: [
      'GET /v1/projects/shop/override',
      'POST /v1/projects/shop/variables/values',
      'POST /v1/projects/shop/up',
    ],
    writes: 0,
  },
};

const howToAccept = `If the change is intended, update \`budgets\` in ${relative(home, import.meta.filename)}.`;

let lab: Lab;
let server: Machine;

beforeAll(async () => {
  lab = await openLab({ nodes: 1, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [server] = lab.machines;
  await deployShop(server);
});
afterAll(() => lab.close());

test.for(['ps', 'compose up -d'] as const)(
  '`%s` keeps its budgets when nothing has changed',
  async (command) => {
    const budget = budgets[command];
    const args = command.split(' ');
    const probe = makeProbe(server);
    await server.ok(args, { env: probe.env });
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
