import { type LabRow, labs } from '../lab/labs.ts';
import { dependsOnKernel } from './needs.ts';
import { e2eFiles, unitFiles } from './suites.ts';

export const parts = ['files', 'labs', 'vm'] as const;
export type Part = (typeof parts)[number];

/** A test file, a lab or another command of the release check. */
export type Step = {
  readonly name: string;
  readonly part: Part;
  /** The files with its tests, which show whether it reads Markdown. */
  readonly files: readonly string[];
  /** Absent for a test file. */
  readonly command?: readonly string[];
  readonly lab?: LabRow;
};

const make = ['make', '--no-print-directory', '-o', 'build'];

export function releaseSteps(): Step[] {
  const testFiles = [...unitFiles(), ...e2eFiles()];
  const below = (beginning: string): string[] => testFiles.filter((file) => file.startsWith(beginning));
  return [
    { name: 'check', part: 'files', files: below('test/tidy/'), command: [...make, 'check'] },
    ...testFiles.map((name): Step => ({
      name,
      part: dependsOnKernel(name) ? 'vm' : 'files',
      files: [name],
    })),
    { name: 'simulations', part: 'labs', files: [], command: ['scripts/test.sh', 'simulations'] },
    ...Object.entries(labs).map(([name, lab]): Step => ({
      name: `lab-${name}`,
      part: 'labs',
      files: 'script' in lab ? [`test/lab/${lab.script}`] : below(lab.tests),
      command: [...make, `lab-${name}`, ...(lab.short ?? [])],
      lab,
    })),
  ];
}

/** The command that runs an end-to-end file on Debian's kernel. It fails if all its tests are skipped there too. */
export const inVm = (file: string): string[] => [...make, 'vm-test', 'ONLY=engine', `VM_TESTS=${file}`];
