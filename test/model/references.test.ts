import { expect, test } from 'vitest';
import { newestPin, tasksNamed } from '../../src/model/services/references.ts';

const tasks = [
  { containerName: 'db', containerId: 'ab12' },
  { containerName: 'db', containerId: 'ab34' },
  { containerName: 'web', containerId: 'db56', id: 'task3' },
];

test.for([
  ['a name comes before the beginning of an ID', 'db', ['ab12', 'ab34']],
  ['a whole ID names its container', 'ab34', ['ab34']],
  ['the beginning of one ID names its container', 'ab1', ['ab12']],
  ['the beginning of two IDs names neither', 'ab', []],
  ["Swarm's name has the ID of the task", 'shop_web.1.task3', ['db56']],
  ['the beginning of a name is not enough', 'we', []],
] as const)('%s', ([, reference, ids]) => {
  expect(tasksNamed(tasks, reference).map((one) => one.containerId)).toEqual(ids);
});

test('the newest image is the one that was chosen last, and one without a time is the oldest', () => {
  const pins = [undefined, 7, 3].map((chosenMs) => ({ id: `${chosenMs}`, digest: null, chosenMs }));
  expect(newestPin(pins)?.id).toBe('7');
  expect(newestPin([])).toBeNull();
});
