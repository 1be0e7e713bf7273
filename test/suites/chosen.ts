import { changedAmong, headCommit } from './checkout.ts';
import { filesOfCi, suiteOf } from './suites.ts';

/** `make test` sets SUITE=short, `make test-long` SUITE=long, and `make test-ci` SUITE=ci. Otherwise, all files run. */
export function chosenFiles(files: string[]): string[] {
  const suite = process.env['SUITE'];
  if (suite === 'ci')
    return filesOfCi(files, {
      commit: headCommit(),
      changed: changedAmong(files.filter((file) => suiteOf(file) === 'long')),
    });
  if (suite !== 'short' && suite !== 'long') return files;
  return files.filter((file) => (suiteOf(file) === 'short') === (suite === 'short'));
}
