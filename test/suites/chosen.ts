import { type Additions, additionsOf } from './additions.ts';
import { changedFiles } from './checkout.ts';
import { e2eFiles, root, suiteOf, unitFiles } from './suites.ts';

/** The suites that each value of SUITE runs in full. scripts/test.sh sets that variable. Without it, all files run. */
const wholeSuites = {
  short: ['short'],
  ci: ['short', 'ci'],
  long: ['ci', 'long'],
  all: ['short', 'ci', 'long'],
};

export function chosenFiles(files: string[]): string[] {
  const { SUITE: name = '' } = process.env;
  const added = name === 'ci' ? additionsOfCheckout().chosen : [];
  return files.filter(
    (file) => (wholeSuites[name]?.includes(suiteOf(file)) ?? true) || added.includes(file),
  );
}

export function additionsOfCheckout(): Additions {
  return additionsOf(changedFiles(root, process.env['BASE']), [...unitFiles(), ...e2eFiles()]);
}
