import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { differencesOf, minimize } from './compare.ts';
import { intended } from './intended.ts';
import { stepsOf } from './steps.ts';

test('docs/internals/conformance.md lists exactly the intended differences', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/internals/conformance.md'), 'utf8');
  const [, section = ''] = /## Commands with another result\n([^#]*)/.exec(page) ?? [];
  expect(section.match(/(?<=^- ).*/gm)).toEqual(intended.map((one) => one.text));
});

test('a seed always gives the same steps', () => {
  expect(stepsOf(7, 10)).toEqual(stepsOf(7, 10));
  expect(stepsOf(7, 10)).not.toEqual(stepsOf(9, 10));
});

test('a container that one side has lost is one difference, and one that has restarted is another', () => {
  const docker = {
    'a.State.Status': 'running',
    'a.identity': 'kept',
    'b.State.Status': 'running',
    'b.identity': 'kept',
  };
  const flotilla = {
    'a.State.Status': 'running',
    'a.identity': 'started again',
    'b.events': 'die destroy',
  };
  const found = differencesOf({ way: 'socket', step: 'rm -f c' }, docker, flotilla);
  expect(found.map((one) => one.key)).toEqual(['a.identity', 'b.State.Status']);
});

test('a failure keeps only the steps that it needs', async () => {
  const fails = async (steps: readonly string[]): Promise<boolean> => steps.includes('b');
  expect(await minimize(['a', 'b', 'c', 'd'], fails)).toEqual(['b', 'd']);
});
