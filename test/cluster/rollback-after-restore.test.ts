import { expect, test } from 'vitest';
import { formerCode } from '../../src/cluster/decide/revisions/former-code.ts';
import { revisionsOfProject } from '../../src/cluster/state/view.ts';
import { fileOf, web, worldAfter } from './harms-rig.ts';

// A number deploys that version. `restore N` and `back N` return to revision N, from a backup or with a rollback.
test.for([
  ['there is no code before the restored one', '1, 2, restore 1', undefined],
  ['it goes further back than the restored code', '1, 2, 3, restore 2', 1],
  ['it returns to the restored code', '1, 2, restore 1, 3', 3],
  ['a restore of a newer backup brings its past back', '1, 2, 3, restore 1, restore 3', 2],
  ['a restore undoes a rollback', '1, 2, 3, back 1, restore 3', 2],
  ['an update of its revision changes nothing', '1, 2, 3, restore 2, again 2', 1],
  ['nor does it after a rollback', '1, 2, 3, back 2, again 2', 1],
  ['a restore that has failed undoes nothing', '1, 2, 3, restore 1, back 3', 2],
] as const)('a rollback after a restore: %s', ([, story, expected]) => {
  const world = worldAfter();
  for (const step of story.split(', ')) {
    const [verb, number] = [step.split(' ')[0], Number(step.split(' ').at(-1))];
    const former = revisionsOfProject(world.view, 'shop').find((one) => one.number === number);
    world.nowMs += 1_000;
    world.up({
      ...fileOf({ web: web(`${number}`) }),
      ...(verb === 'again' && { commit: 'abc' }),
      ...(verb === 'back' && { restores: number }),
      ...(verb === 'restore' && { restoredFrom: 'snapshot', savedMs: former.createdMs + 1 }),
    });
    world.settle();
  }
  expect(formerCode(world.view, revisionsOfProject(world.view, 'shop')[0])?.number).toBe(expected);
});
