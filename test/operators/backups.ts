import { decideRestore, decideReturn, restoreWaitMsUsual } from '../../src/cluster/decide/restore.ts';
import { pauseBackups } from '../../src/cluster/schedules/pause-backups.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { allOf, type View } from '../../src/cluster/state/view.ts';
import { untilBack } from './faults.ts';
import { settleLostVolumes } from './lost-volumes.ts';
import type { Machine } from './machine.ts';
import { flotilla, type Operator } from './operator.ts';
import type { Knowledge } from './oracle.ts';
import { epochMs } from './process.ts';
import { SharedStore } from './shared-store.ts';
import { pick } from './world.ts';

export type Backup = { readonly view: View; readonly incarnation: number; readonly known: Knowledge };

export async function backUp(operator: Operator): Promise<void> {
  const { world, cluster, oracle } = operator;
  if (cluster.leader === null || !cluster.isSwarm) return;
  world.note(`${cluster.leader.machine.name}$ flotilla store backup`);
  const { log, incarnation } = cluster.store;
  operator.backup = { view: log.view(), incarnation, known: oracle.knowledge() };
}

/**
 * As docs/recovery.md says: on the same machine, or on a new one after the loss of the managers or of all machines.
 * `absent`: a worker that is turned off meanwhile. `recover`: all others are lost, and this brings their data back.
 */
export async function restore(
  operator: Operator,
  absent?: Machine,
  recover?: () => Promise<unknown>,
): Promise<void> {
  const { world, cluster, oracle, random, backup } = operator;
  if (backup === null) return;
  await untilBack(operator, 0);
  const former = cluster.store;
  const losses = [new Set<Machine>(), former.members, cluster.machines];
  const lost = [
    ...(recover ? cluster.machines : pick(random, absent === undefined ? losses : losses.slice(0, 2))),
  ].filter((one) => !recover || one !== absent);
  const manager = lost.length === 0 ? pick(random, [...former.members]) : cluster.newMachine();
  world.note(
    `${lost.map((one) => one.name).join(', ') || 'no machine'} lost; ${manager.name}$ flotilla store restore`,
  );
  for (const machine of lost) cluster.discard(machine);
  // A removal that has begun is completed, so such a container does not survive.
  const leaving = allOf(former.log.view(), 'task').filter((one) => one.desired === 'removed');
  oracle.restored(
    backup.known,
    [...cluster.machines]
      .flatMap((one) => one.runningContainers)
      .filter(({ id }) => !leaving.some((one) => one.containerId === id)),
  );
  absent?.cutPower();
  for (const service of operator.app.services) if (service.kind === 'step') oracle.allowRerun(service);
  operator.deployed.clear();
  const incarnation = former.incarnation + 1;
  let view = restoredView(operator, backup, manager);
  if (recover) view = applyChanges(view, { ...view, changes: pauseBackups(view, view.timeMs) }).view;
  cluster.store = new SharedStore(world, { view, incarnation });
  cluster.store.members.add(manager);
  cluster.store.leader = manager;
  for (const machine of cluster.machines) {
    if (machine === manager || former.members.has(machine)) cluster.restart(machine);
    if (cluster.nodeOf(machine) !== undefined) continue;
    // It joined after the backup, so it needs the join command.
    const follows = { incarnation: former.incarnation, revision: former.log.view().revision };
    const returning = { nodeId: machine.nodeId, hostname: machine.name, follows, isProven: true };
    const { log } = cluster.store;
    await log.propose(decideReturn(log.view(), returning, { memberId: null, incarnation }));
  }
  await world.pass(restoreWaitMsUsual + 500);
  oracle.giveUp((write) => lost.some((one) => one.has(write)));
  await recover?.();
  for (const { id, hostname } of allOf(cluster.store.log.view(), 'node'))
    if (![...cluster.machines].some((one) => one.nodeId === id)) await giveUpNode(operator, hostname);
  await settleLostVolumes(operator);
}

/** `node rm` refuses to give up a volume that has a standby copy, and the operator follows its hint. */
async function giveUpNode(operator: Operator, hostname: string): Promise<void> {
  for (let tries = 0; tries <= operator.app.services.length; tries += 1) {
    let promotion: string | undefined;
    await flotilla(operator, `node rm --force ${hostname}`, {
      onLine: (line) => (promotion ??= /flotilla volume promote (\S+)/.exec(line)?.[1]),
    });
    if (promotion === undefined) return;
    await flotilla(operator, `volume promote --yes ${promotion}`);
  }
}

function restoredView({ world }: Operator, { view, incarnation }: Backup, manager: Machine): View {
  const nowMs = epochMs + Math.floor(world.nowMs);
  const changes = decideRestore(view, {
    own: { nodeId: manager.nodeId, hostname: manager.name },
    memberId: manager.nodeId,
    addresses: new Map(allOf(view, 'node').map((one) => [one.memberId ?? one.id, one.address ?? ''])),
    waitMs: restoreWaitMsUsual,
    incarnation,
    nowMs,
  });
  return applyChanges(view, { revision: view.revision, timeMs: nowMs, changes }).view;
}
