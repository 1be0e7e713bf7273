import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Machine } from '../../lab/machine.ts';
import { StandbyLab, standbyOf } from '../../lab/standby-lab.ts';
import { eventually } from '../product/world.ts';

// Two of the cases of `make lab-standby`. The tests build on each other.
let own: StandbyLab;

beforeAll(async () => {
  own = await StandbyLab.open(process.env['FLOTILLA_TEST_MIRROR'] ?? null);
}, 300_000);
afterAll(() => own.lab.close());

const filesOn = ({ dir }: Machine): string[] =>
  ['_standby', '.still'].flatMap((name) => {
    const path = join(dir, 'root/engine/volumes', name);
    return existsSync(path) ? readdirSync(path) : [];
  });

test('the copy takes over from a node that loses power in the pause', async () => {
  await own.cut('source', 'pause');
}, 400_000);

test('the last copy is whole after the standby has lost power in a transfer', async () => {
  await own.cut('standby', 'send');
}, 400_000);

test('a promotion shows the age and asks, and a forced removal of the node is refused', async () => {
  const { manager, source, standby } = own;
  await own.copiedCounts();
  const asked = await manager.run(['volume', 'promote', 'ledger_sqlite']);
  expect(asked.code).toBe(3);
  expect(asked.stderr).toMatch(new RegExp(`copy of ledger_sqlite on ${standby.name} is .* old`));
  expect(asked.stderr).toContain(`flotilla volume move ledger_sqlite ${standby.name}`);
  expect((await manager.run(['node', 'rm', '--force', source.name])).stderr).toContain(
    'would start empty',
  );
  await eventually(
    () => standbyOf(source, 'ledger_sqlite').catch(() => null),
    (seenByWorker) => seenByWorker?.node === standby.name,
    60_000,
  );
}, 200_000);

test('`down -v` removes the copies on both nodes', async () => {
  const { manager, source, standby } = own;
  const counts = () => [source, standby].map((one) => filesOn(one).length);
  await expect.poll(counts, { timeout: 60_000 }).toEqual([1, 1]);
  await manager.ok(['compose', '-p', 'ledger', 'down', '-v'], { timeoutMs: 120_000 });
  await eventually(
    async () => [source, standby].flatMap(filesOn),
    (left) => left.length === 0,
    60_000,
  );
}, 200_000);
