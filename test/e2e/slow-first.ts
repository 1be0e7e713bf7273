import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * Files and directories in the order in which they start: those that take minutes, and then those with several
 * machines. Vitest goes by the size of a file, and would leave one worker alone with a slow file at the end.
 */
const slow = [
  'product/crash.',
  'cluster/judged-faults.',
  'cluster/limits.',
  'engine/failpoints.',
  'install/npm.',
  'cluster/schedules.',

  'ui/',
  'releases/',
  'cluster/',
  'install/',
  'ingress/',
  'etcd/',
  'manual/',
  'kubernetes/',
  'docker/',
  'product/backup-loss.',
];

export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const index = slow.findIndex((name) => moduleId.includes(`/test/e2e/${name}`));
      return index < 0 ? slow.length : index;
    };
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}
