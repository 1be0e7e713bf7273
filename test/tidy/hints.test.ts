import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { forShell } from '../../src/cli/application/hints.ts';
import { commandTree } from '../../src/cli/run.ts';
import { sourceTexts } from './source-texts.ts';

const clauses = globSync('src/**/*.ts')
  .filter((path) => readFileSync(path, 'utf8').includes('flotilla '))
  .flatMap(sourceTexts)
  .flatMap((text) => text.split(/[;.] |\n/));
const commandNames = (await commandTree()).commands.map((one) => one.name());
const shell = { env: {}, cwd: '/', commandNames, typed: { context: 'staging' } };

/** These speak of a place, but their commands are for the user's shell. */
const forOwnShell = [
  'begins a swarm on etcd',
  'make room there',
  'which is now a path on',
  'from now on',
  'the next copy is made on another node',
  'unless that node has files',
  'start them on the copy first',
  'ls shows what is there',
  'here, and the printed command there',
];

test('a command beside a place is left as it is, unless it is known to be for the own shell', () => {
  const changed = clauses.filter(
    (one) => /\b(on|there(?! is| are)|ssh|as root)\b/i.test(one) && forShell(shell, one) !== one,
  );
  expect(changed.filter((one) => !forOwnShell.some((known) => one.includes(known)))).toEqual([]);
  expect(forOwnShell.filter((known) => !changed.some((one) => one.includes(known)))).toEqual([]);
});

test("hints use the guide's names for domains, backups and scaling", () => {
  const formerName = /flotilla (ingress \w|compose -p \S+ (backups|restore|scale)\b)/;
  expect(clauses.filter((one) => formerName.test(one))).toEqual([]);
});
