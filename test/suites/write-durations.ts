// make test-durations: updates durations.json with the long test files that have passed on this machine.
import { writeFileSync } from 'node:fs';
import { durations, durationsPath } from './durations.ts';
import { dependsOnKernel } from './needs.ts';
import { lastRuns } from './runs.ts';
import { e2eFiles, suiteOf, unitFiles } from './suites.ts';

const runs = lastRuns();
const entries = [...unitFiles(), ...e2eFiles()]
  .filter((file) => ['long', 'release'].includes(suiteOf(file)))
  .map((file) => {
    // A file that depends on the kernel may have passed in the VM, which is much slower.
    const run = dependsOnKernel(file) ? undefined : runs.get(file);
    return [file, run?.result === 'passed' ? Math.ceil(run.seconds / 5) * 5 : durations[file]];
  });
writeFileSync(durationsPath, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
