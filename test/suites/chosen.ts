import { type Additions, additionsOf } from './additions.ts';
import { changedFiles } from './checkout.ts';
import { e2eFiles, root, suiteOf, unitFiles } from './suites.ts';

/** `make test` sets SUITE=short, `make test-long` SUITE=long, and `make test-ci` SUITE=ci. Otherwise, all files run. */
export function chosenFiles(files: string[]): string[] {
  const suite = process.env['SUITE'];
  if (suite === 'ci') {
    const { chosen } = additionsOfCheckout();
    return files.filter((file) => suiteOf(file) !== 'long' || chosen.includes(file));
  }
  if (suite !== 'short' && suite !== 'long') return files;
  return files.filter((file) => (suiteOf(file) === 'short') === (suite === 'short'));
}

export function additionsOfCheckout(): Additions {
  return additionsOf(changedFiles(root, process.env['BASE']), [...unitFiles(), ...e2eFiles()]);
}
