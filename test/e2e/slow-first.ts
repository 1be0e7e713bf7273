import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { readPasses, root } from '../record/record.ts';
import { secondsOf } from '../record/staleness.ts';

/** Vitest goes by the size of a file, and would leave one worker alone with a slow file at the end. */
export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const passes = readPasses();
    const seconds = ({ moduleId }: TestSpecification): number =>
      secondsOf(relative(root, moduleId), passes);
    return (await super.sort(files)).toSorted((a, b) => seconds(b) - seconds(a));
  }
}
