import { allOf, get } from '../../src/cluster/state/view.ts';
import type { Cluster } from './cluster.ts';
import { untilBack } from './faults.ts';
import type { Machine } from './machine.ts';
import { files, removeTree } from './memory-files.ts';
import type { Operator } from './operator.ts';
import { readyMs } from './oracle.ts';
import { pick } from './world.ts';

/**
 * Takes a snapshot of a machine's containers, of the list of its volumes, and of its agent's files.
 * Out: cuts its power, and puts the snapshot back. The files in volumes stay as they are.
 */
export function snapshotDisk(machine: Machine): () => void {
  const dir = `/${machine.name}/data`;
  const saved = [...files].filter(([path]) => path.startsWith(`${dir}/`));
  const restoreEngine = machine.engine.snapshot();
  return () => {
    machine.cutPower();
    restoreEngine();
    void removeTree(dir);
    for (const [path, text] of saved) files.set(path, text);
  };
}

/**
 * Boots a machine whose disk has gone back. What the store has forgotten must neither return, nor stay on the
 * machine.
 */
export async function bootOldDisk(cluster: Cluster, machine: Machine): Promise<void> {
  const { world } = cluster;
  const view = cluster.store.log.view();
  const known = new Set(allOf(view, 'task').map((one) => one.containerId));
  const forgotten = machine.engine.containers.list().filter((one) => !known.has(one.id));
  cluster.start(machine);
  await world.pass(30_000, () => cluster.inTouchMs(machine) > readyMs);
  world.count('old disks');
  const now = cluster.store.log.view();
  for (const { id, name } of forgotten) {
    world.count('containers on old disks');
    if (allOf(now, 'task').some((one) => one.containerId === id))
      world.fail('old disk', `the store has adopted ${name} from the old disk of ${machine.name}`);
    else if (machine.engine.containers.get(id) !== null)
      world.fail('old disk', `${machine.name} still has ${name} from its old disk`);
  }
  for (const { id, name } of allOf(now, 'service'))
    if (get(view, 'service', id) === undefined)
      world.fail('old disk', `service ${name} is back with the old disk of ${machine.name}`);
}

/** A machine goes back to the time before this step. The others have a quorum without it. */
export function withOldDisk(step: (operator: Operator) => Promise<unknown>) {
  return async (operator: Operator): Promise<void> => {
    const { world, cluster, random } = operator;
    const { members } = cluster.store;
    const candidates = [...cluster.machines].filter((one) => !members.has(one) || members.size > 2);
    if (candidates.length === 0) return;
    const machine = pick(random, candidates);
    await untilBack(operator, readyMs);
    world.note(`the disk of ${machine.name} is copied`);
    const putBack = snapshotDisk(machine);
    await step(operator);
    await untilBack(operator, readyMs);
    world.note(`${machine.name} loses its power, and boots from the copy of its disk`);
    putBack();
    await world.pass(pick(random, [1_000, 8_000]));
    await bootOldDisk(cluster, machine);
  };
}
