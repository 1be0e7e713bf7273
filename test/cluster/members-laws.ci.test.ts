import { expect, test } from 'vitest';
import { decideRestart } from '../../src/cluster/decide/commands.ts';
import { converge, projectNames } from '../../src/cluster/decide/converge.ts';
import { Draft } from '../../src/cluster/decide/draft.ts';
import { fc } from '../property.ts';
import { watchMembers } from './member-laws.ts';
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

test('whatever fails, no healthy member stops while another is out, and all are updated in the end', async () => {
  await fc.assert(
    fc.property(steps, (all) => {
      const world = new Ring();
      watchMembers(world, 'db');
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
    { numRuns: Number(process.env['N'] ?? 15) },
  );
}, 600_000);

test('with any one node lost at any moment of a deployment, that deployment succeeds', async () => {
  await fc.assert(
    fc.property(version, nodeId, fc.nat(25), fc.boolean(), (db, lost, tickCount, isAlone) => {
      const webKeys = {
        deploy: { resources: {}, placement: { max_replicas_per_node: Number(isAlone) } },
      };
      const world = new Ring({ webKeys });
      watchMembers(world, 'db');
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
    { numRuns: Number(process.env['N'] ?? 15) },
  );
}, 600_000);
