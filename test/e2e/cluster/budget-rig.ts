import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from '../../lab/machine.ts';

export const idleService = 'image: busybox, command: [sleep, "7000"]';

/** Deploys `shop` from the machine's directory. Its two services show a call or a write that is made for each service. */
export async function deployShop(machine: Machine): Promise<void> {
  writeFileSync(
    join(machine.dir, 'compose.yaml'),
    `name: shop\nservices: {web: {${idleService}}, db: {${idleService}}}\n`,
  );
  await machine.ok(['compose', 'up', '-d']);
}

type Probe = {
  readonly env: Readonly<Record<string, string>>;
  readonly read: (list: 'files' | 'calls') => string[];
};

/** Records the files that a process reads and the calls that it makes, if it is started with `env`. */
export function makeProbe(machine: Machine): Probe {
  const dir = mkdtempSync(join(machine.dir, 'records-'));
  const script = join(import.meta.dirname, 'budget-probe.ts');
  return {
    env: { NODE_OPTIONS: `--require="${script}"`, BUDGET_RECORDS: dir },
    read: (list) => readFileSync(join(dir, list), 'utf8').split('\n').slice(0, -1),
  };
}
