import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { usualSeconds } from './durations.ts';
import { lastRuns } from './runs.ts';
import { root, suiteOf } from './suites.ts';

/** Vitest goes by the size of a file, and would leave one worker alone with a slow file at the end. */
export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const runs = lastRuns();
    const seconds = ({ moduleId }: TestSpecification): number => {
      const file = relative(root, moduleId);
      return runs.get(file)?.seconds ?? guessedSeconds(file);
    };
    return (await super.sort(files)).toSorted((a, b) => seconds(b) - seconds(a));
  }
}

/** For a file that has not run on this machine. */
function guessedSeconds(file: string): number {
  if (['long', 'release'].includes(suiteOf(file))) return usualSeconds(file);
  if (/^test\/e2e\/(releases|manual|ui)\//.test(file)) return 200;
  return /^test\/e2e\/(cluster|product|install)\//.test(file) ? 60 : 20;
}
