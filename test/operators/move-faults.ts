import { allOf } from '../../src/cluster/state/view.ts';
import { restore } from './backups.ts';
import { turnOn, untilBack } from './faults.ts';
import type { Machine } from './machine.ts';
import { flotilla, type Operator } from './operator.ts';
import { type Result, runSeed } from './run-seed.ts';

type Fault = { readonly victim: 'former node' | 'new node' | 'leader'; readonly atMs: number };

export async function* moveRuns(): AsyncGenerator<Result & { readonly name: string }> {
  yield* moveAndRestore();
  yield* moveWithEachFault();
}

/**
 * Moves a volume between two workers without a fault. Then again for each moment at which something happened, and each
 * of the three machines: it loses its power just after that moment.
 */
async function* moveWithEachFault(): AsyncGenerator<Result & { readonly name: string }> {
  const calm = await runMove(null);
  yield { ...calm, name: 'no fault' };
  const from = calm.trace.findIndex(({ text }) => text.includes('volume move'));
  const to = calm.trace.findIndex(({ text }, index) => index > from && text.includes('→ ok'));
  const moments = new Set(
    calm.trace.slice(from, to).map(({ text }) => Math.round(Number.parseFloat(text) * 1000)),
  );
  for (const ms of moments)
    for (const victim of ['former node', 'new node', 'leader'] as const)
      yield { ...(await runMove({ victim, atMs: ms + 0.5 })), name: `the ${victim} at ${ms} ms` };
}

/** Moves named and anonymous volumes, and then restores a backup from before. */
async function* moveAndRestore(): AsyncGenerator<Result & { readonly name: string }> {
  for (const storage of ['volume', 'anonymous'] as const)
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const steps = [
        (operator: Operator) => move(operator, null),
        seed > 4 ? restoreWithoutCopy : restore,
      ];
      const result = await runSeed(seed, new Set(), {
        name: `a restore after a move (${storage}, seed ${seed})`,
        roles: ['worker', 'worker'],
        db: { storage, isOnWorkers: true },
        steps,
      });
      yield { ...result, name: `${storage}, seed ${seed}` };
    }
}

/** The former node has no trace of the move, and the new one comes back late. */
async function restoreWithoutCopy(operator: Operator): Promise<void> {
  const { world, cluster } = operator;
  const runsDb = (one: Machine): boolean =>
    one.runningContainers.some(({ service }) => service === 'db');
  for (const { name } of allOf(cluster.store.log.view(), 'volume'))
    if (name.includes('.moved-')) await flotilla(operator, `volume rm ${name}`);
  await world.pass(1_000);
  const to = [...cluster.machines].find(runsDb);
  if (to === undefined) return world.fail('exit 0', 'db runs on no node');
  await restore(operator, to);
  if ([...cluster.machines].some(runsDb))
    world.fail('data', 'db runs without the node that has its data');
  turnOn(operator, to, 0);
  await untilBack(operator, 6_000);
  if (!runsDb(to)) world.fail('stuck', 'db does not run, although its node is back');
}

function runMove(fault: Fault | null): Promise<Result> {
  return runSeed(1, new Set(), {
    name: `a move with the fault ${JSON.stringify(fault)}`,
    roles: ['manager', 'manager', 'worker', 'worker'],
    db: { storage: 'volume', isOnWorkers: true },
    steps: [(operator) => move(operator, fault)],
  });
}

async function move(operator: Operator, fault: Fault | null): Promise<void> {
  const { world, cluster } = operator;
  const runsDb = (one: Machine): boolean =>
    one.runningContainers.some(({ service }) => service === 'db');
  const workers = [...cluster.machines].filter((one) => !cluster.store.members.has(one));
  const [from, to] = [workers.find(runsDb), workers.find((one) => !runsDb(one))];
  const victim =
    fault && { 'former node': from, 'new node': to, leader: cluster.leader?.machine }[fault.victim];
  if (fault !== null && victim != null)
    world.scheduler.at(fault.atMs, () => {
      world.note(`${victim.name} loses its power`);
      world.count('power cuts');
      victim.cutPower();
      turnOn(operator, victim, 6_000);
    });
  const outcome = await flotilla(
    operator,
    `volume move app_db${operator.app.services[0]?.storage === 'volume' ? 1 : ''} ${to?.name}`,
  );
  await untilBack(operator, 6_000);
  // Nobody has repaired anything.
  const [running, ...others] = workers.filter(runsDb);
  world.count(running === to ? 'moved' : 'not moved');
  if (running === undefined || others.length > 0 || (outcome === 'ok' && running !== to))
    world.fail(
      'exit 0',
      `the move has ended as ${outcome}, and db runs on ${running?.name ?? 'no node'}`,
    );
  if (running === to && (await from?.engine.volumes.get('app_db1')) !== null)
    world.fail('data', 'the former node still has the volume under its name');
}
