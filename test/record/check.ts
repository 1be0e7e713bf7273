// For CI: names the stale end-to-end files and labs, and fails because of the files.
// The last line is: N passed, N failed.
import { headOfCheckout, readPasses } from './record.ts';
import { commitsMax, isStale } from './staleness.ts';
import { e2eFiles, e2eFilesOfCi, labs } from './suites.ts';

const passes = readPasses();
const head = headOfCheckout();
if (head === null) {
  console.log(
    'FAIL the age of a pass needs the whole history: git fetch --unshallow\n0 passed, 1 failed',
  );
  process.exit(1);
}
const running = e2eFilesOfCi(passes);
const files = e2eFiles().filter((file) => !running.includes(file) && isStale(file, passes, head.height));
const staleLabs = labs().filter((lab) => isStale(lab, passes, head.height));
const age = `not passed within ${commitsMax} commits`;
if (staleLabs.length > 0) console.log(`STALE these labs have ${age}: ${staleLabs.join(' ')}`);
if (files.length > 0) {
  console.log(files.map((file) => `stale: ${file}`).join('\n'));
  console.log(
    `FAIL ${files.length} files have ${age}. Run \`make test-stale ONLY=test/e2e MINUTES=60\`, ` +
      'and commit test/record/passes.txt',
  );
}
console.log(files.length === 0 ? '1 passed, 0 failed' : '0 passed, 1 failed');
process.exitCode = files.length === 0 ? 0 : 1;
