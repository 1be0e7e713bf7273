import { expect, test } from 'vitest';
import { decideRestart } from '../../src/cluster/decide/commands.ts';
import { converge, projectNames } from '../../src/cluster/decide/converge.ts';
import { Draft } from '../../src/cluster/decide/draft.ts';
import { isHalted } from '../../src/cluster/decide/update.ts';
import { allOf, get, type View } from '../../src/cluster/state/view.ts';
import { fc } from '../property.ts';
import { nodeIds, Ring, ring } from './ring.ts';
import { countingMakers } from './world.ts';

const [nodeId, slot, version] = [
  fc.constantFrom(...nodeIds),
  fc.integer({ min: 1, max: 3 }),
  fc.integer({ min: 1, max: 3 }),
];
const step = (kind: string, fields = {}) => fc.record({ kind: fc.constant(kind), ...fields });
const ticks = step('ticks', { count: fc.integer({ min: 1, max: 12 }) });
const steps = fc.array(
  fc.oneof(
    step('up', { db: version, web: version }),
    step('cut', { nodeId }),
    step('back', { nodeId }),
    step('health', { db: version, slot, health: fc.constantFrom('healthy', 'unhealthy', 'starting') }),
    step('restart'),
    ticks,
    ticks,
  ),
  { minLength: 4, maxLength: 20 },
);

function play(world: Ring, one): void {
  const restart = { projectName: 'shop', services: ['db'], stopGraceMs: null, withDependents: true };
  if (one.kind === 'up') world.up(ring(one));
  else if (one.kind === 'cut') world.cut(one.nodeId);
  else if (one.kind === 'back') world.comeBack(one.nodeId);
  else if (one.kind === 'health') world.behaviours[`db-${one.db}/${one.slot}`] = { health: one.health };
  else if (one.kind === 'restart') world.decide((view) => decideRestart(view, restart));
  else for (let count = 0; count < one.count; count += 1) world.tick();
}

/** By its last report, and whatever it has been told since. */
const isHealthy = (view: View, { nodeId: id, status }) =>
  get(view, 'node', id ?? '')?.status === 'ready' &&
  status.state === 'running' &&
  status.health === 'healthy';

/** Checks each entry that takes a healthy member away. */
function watchLaws(world: Ring): void {
  let wasHalted = false;
  world.onCommit = (events) => {
    const { view } = world;
    const works = (task) =>
      task.desired === 'running' && task.restartCount <= task.status.restartCountDone;
    const working = allOf(view, 'task').filter(
      (one) => one.serviceName === 'db' && works(one) && isHealthy(view, one),
    );
    const halted = isHalted(allOf(view, 'service').find((one) => one.name === 'db'));
    for (const { object: task, previous } of events) {
      if (task.kind !== 'task' || task.serviceName !== 'db' || !previous || !works(previous)) continue;
      if (works(task) || !isHealthy(view, task) || get(view, 'node', task.nodeId).isUnconfirmed)
        continue;
      expect(working.length, `${task.containerName} stops while another member is out`).toBe(2);
      if (task.desired === 'removed')
        expect(wasHalted && halted, 'a failed update stops a member').toBe(false);
    }
    wasHalted = halted;
  };
}

test('whatever fails, no healthy member stops while another is out, and all are updated in the end', () => {
  fc.assert(
    fc.property(steps, (all) => {
      const world = new Ring();
      watchLaws(world);
      for (const one of all) {
        play(world, one);
        const draft = new Draft(world.view, world.nowMs);
        converge(draft, projectNames(world.view), countingMakers());
        expect(draft.changes(), 'a second run changes something').toEqual([]);
      }
      for (const key of Object.keys(world.behaviours)) world.behaviours[key] = { health: 'healthy' };
      for (const id of nodeIds) world.comeBack(id);
      world.settle(600);
      world.deploy({ db: 4, web: 4 });
      expect([world.verdict(), world.updated('db')]).toEqual(['reached', [true, true, true]]);
    }),
    { numRuns: Number(process.env['N'] ?? 40), endOnFailure: true },
  );
}, 600_000);

test('with any one node lost at any moment of a deployment, that deployment succeeds', () => {
  fc.assert(
    fc.property(version, nodeId, fc.nat(25), fc.boolean(), (db, lost, tickCount, isAlone) => {
      const webKeys = {
        deploy: { resources: {}, placement: { max_replicas_per_node: Number(isAlone) } },
      };
      const world = new Ring({ webKeys });
      watchLaws(world);
      world.up(ring({ db, web: 2, webKeys }));
      for (let count = 0; count < tickCount; count += 1) world.tick();
      world.cut(lost);
      world.settle(600);
      expect([world.verdict(), world.running('db').length]).toEqual(['reached', 2]);
      expect(world.updated('web')).toEqual(isAlone ? [true, true] : [true, true, true]);
      world.comeBack(lost);
      world.settle(600);
      expect([...world.updated('db'), ...world.updated('web')]).toEqual(Array(6).fill(true));
    }),
    { numRuns: Number(process.env['N'] ?? 25) },
  );
}, 600_000);
