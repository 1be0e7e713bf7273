import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Files that take minutes. Vitest goes by the size of a file, and would start some of them last. */
const slow = ['product/crash', 'cluster/limits', 'engine/failpoints', 'install/npm'];

export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      slow.some((name) => moduleId.endsWith(`/${name}.e2e.ts`)) ? 0 : 1;
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}
