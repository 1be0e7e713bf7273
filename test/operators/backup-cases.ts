import { backUp, restore } from './backups.ts';
import { turnOn, untilBack } from './faults.ts';
import { containersOf, expectRunning } from './interruptions.ts';
import type { Machine } from './machine.ts';
import { meetingCases } from './meetings.ts';
import { drainedPathCases, movedPathCases } from './moved-path-cases.ts';
import { deploy, flotilla, type Operator } from './operator.ts';
import { readyMs } from './oracle.ts';
import { planCases } from './plan-cases.ts';
import { protectionCases } from './protection-cases.ts';
import { hostnameCases } from './hostname-cases.ts';
import { recoveryCases } from './recovery-cases.ts';
import { type Result, runSeed } from './run-seed.ts';
import { join, type Step } from './steps.ts';
import { machineWith } from './volume-backups.ts';
import { writerCases } from './writer-cases.ts';
import { frequentCases } from './frequent-cases.ts';

// Fixed sequences in which backups, standby copies and lost nodes meet. The database runs on one of two workers.

const volume = 'app_db1';

const cases: Record<string, { readonly hasStandby: boolean; readonly step: Step }> = {
  'a copy from before a restore says so, and is replaced at once': {
    hasStandby: true,
    step: promoteAfterRestore,
  },
  'a promotion just after a restore keeps the restored files under the name that it prints': {
    hasStandby: true,
    step: promoteBeforeNextCopy,
  },
  'a volume that has moved to a node which the restored store lacks can be given up': {
    hasStandby: false,
    step: loseUnknownNode,
  },
  'a service waits for the restore of its lost volume': {
    hasStandby: false,
    step: (operator) => loseVolume(operator, 'volume backup --init app_db1', 'volume restore app_db1'),
  },
  "a lost volume is restored from its application's backup": {
    hasStandby: false,
    step: (operator) => loseVolume(operator, 'compose -p app backup --init', 'volume restore app_db1'),
  },
  'a service waits for the restore of its application': {
    hasStandby: false,
    step: (operator) => loseVolume(operator, 'compose -p app backup --init', 'compose -p app restore'),
  },
  'a worker starts its service again when the only manager is lost during a backup': {
    hasStandby: false,
    step: loseManager,
  },
  'a lost node can be removed if its standby copy is gone, too': { hasStandby: true, step: loseCopy },
  'a lost volume can be given up': {
    hasStandby: false,
    step: (operator) => loseVolume(operator, 'volume backup --init app_db1', 'volume rm app_db1'),
  },
};

export async function* backupRuns(): AsyncGenerator<Result & { readonly name: string }> {
  for (const [name, { hasStandby, step }] of Object.entries({
    ...cases,
    ...meetingCases,
    ...frequentCases,
    ...protectionCases,
    ...planCases,
    ...recoveryCases,
    ...hostnameCases,
    ...writerCases,
    ...movedPathCases,
    ...drainedPathCases,
  })) {
    if (!name.includes(process.env['ONLY_CASE'] ?? '')) continue;
    const db = { storage: 'volume', isOnWorkers: true, hasStandby } as const;
    const settled: Step = (operator) => untilBack(operator, readyMs + 2_000);
    yield {
      ...(await runSeed(1, new Set(), {
        name,
        roles: ['worker', 'worker'],
        db,
        steps: [settled, step],
      })),
      name,
    };
  }
}

async function promoteAfterRestore(operator: Operator): Promise<void> {
  const { world, oracle } = operator;
  const warning = 'files from before that restore';
  oracle.giveUp(({ into }) => into.source === volume);
  await succeed(operator, `volume backup --init ${volume}`);
  await succeed(operator, `volume restore ${volume}`);
  await world.pass(2_000);
  if ((await succeed(operator, `volume promote --yes ${volume}`)).includes(warning))
    world.fail('standby', 'no copy was made after the restore');
  await world.pass(3_000);
  if (!(await succeed(operator, 'volume ls --all-nodes')).includes('ago (of its former files)'))
    world.fail('backup', 'after the promotion, the list hides the backups of the volume');
  await succeed(operator, `volume restore ${volume}`);
  const machine = await turnOff(operator);
  if (!(await succeed(operator, `volume promote --yes ${volume}`)).includes(warning))
    world.fail('standby', 'the promotion undoes a restore without saying so');
  turnOn(operator, machine, 0);
}

async function promoteBeforeNextCopy(operator: Operator): Promise<void> {
  const { world, oracle } = operator;
  oracle.giveUp(({ into }) => into.source === volume);
  const from = machineWith(operator, volume);
  await succeed(operator, `volume backup --init ${volume}`);
  await succeed(operator, `volume restore ${volume}`);
  const output = await succeed(operator, `volume promote --yes ${volume}`);
  if (!output.includes('files from before that restore'))
    world.fail('standby', 'a copy was made before the promotion');
  await world.pass(3_000);
  const [kept = ''] = /app_db1\.former-[\w-]+/.exec(output) ?? [];
  if ((await from?.engine.volumes.get(kept)) == null)
    world.fail('standby', `${from?.name} has no volume ${kept}`);
}

async function loseCopy(operator: Operator): Promise<void> {
  const { world, cluster, oracle } = operator;
  const machine = await turnOff(operator);
  cluster.discard(machine);
  oracle.giveUp((write) => machine.has(write));
  for (const one of cluster.machines) one.copies.clear();
  for (const line of [`node rm --force ${machine.name}`, `volume promote --yes ${volume}`])
    if ((await flotilla(operator, line)) === 'ok') world.fail('standby', `flotilla ${line} succeeds`);
  await succeed(operator, `node rm --force ${machine.name}`);
}

async function loseManager(operator: Operator): Promise<void> {
  const { world, cluster, app } = operator;
  const [[db], [manager]] = [app.servers, cluster.machines];
  if (db === undefined || manager === undefined) throw new Error('the cluster has no database');
  let wasStopped = false;
  const onLine = (line: string): void => {
    if (!line.includes('Backing up')) return;
    wasStopped = containersOf(operator, db).length === 0;
    manager.cutPower();
  };
  await flotilla(operator, `volume backup --init --stop ${volume}`, { onLine });
  await world.pass(20_000);
  if (!wasStopped || containersOf(operator, db).length === 0)
    world.fail('stopped', 'db was not stopped for the backup, or stays stopped without its manager');
  turnOn(operator, manager, 0);
}

async function loseUnknownNode(operator: Operator): Promise<void> {
  const { world, cluster } = operator;
  await backUp(operator);
  await join(operator, 'worker');
  await untilBack(operator, readyMs);
  const last = [...cluster.machines].at(-1);
  await succeed(operator, `volume move ${volume} ${last?.name}`);
  await world.pass(2_000);
  if (last !== undefined) cluster.discard(last);
  operator.oracle.giveUp(({ into }) => into.source === volume);
  // The workers survive this restore.
  operator.random = { ...operator.random, float: () => 0 };
  await restore(operator);
}

async function loseVolume(operator: Operator, backup: string, remedy: string): Promise<void> {
  const { world, cluster, app, oracle } = operator;
  const [db] = app.servers;
  if (db === undefined) return;
  await succeed(operator, backup);
  const machine = await turnOff(operator);
  cluster.discard(machine);
  if (remedy.includes(' rm ')) oracle.forget(({ into }) => into.source === volume);
  const warning = await succeed(operator, `node rm --force ${machine.name}`);
  await deploy(operator);
  await flotilla(operator, `volume restore --snapshot 12345678 ${volume}`);
  await world.pass(5_000);
  // Beside data that has survived, the hint only restores the lost volume.
  const hint = remedy.replace('compose -p app restore', `volume restore ${volume}`);
  const why = await succeed(operator, 'why app_db');
  if (
    containersOf(operator, db).length > 0 ||
    ![warning, why].every((one) => one.includes(`flotilla ${hint}`))
  )
    world.fail('data', `db does not wait for \`${remedy}\`: ${warning} ${why}`);
  await succeed(operator, remedy);
  operator.deployed.add(db);
  await expectRunning(operator, db, remedy);
}

async function turnOff(operator: Operator): Promise<Machine> {
  const machine = machineWith(operator, volume);
  if (machine === undefined) throw new Error(`no machine has ${volume}`);
  machine.cutPower();
  await operator.world.pass(10_000);
  return machine;
}

/** Out: what the command has printed. */
async function succeed(operator: Operator, line: string): Promise<string> {
  const lines: string[] = [];
  const outcome = await flotilla(operator, line, { onLine: (one) => void lines.push(one) });
  if (outcome !== 'ok') operator.world.fail('stuck', `flotilla ${line} ends as ${outcome}`);
  return lines.join('\n');
}
