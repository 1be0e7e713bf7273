// @ts-nocheck: only src/ is type-checked.
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import type { ViteUserConfig } from 'vitest/config';
import { chosenFiles } from './test/suites/chosen.ts';
import { withHelpers } from './test/suites/needs.ts';
import { unitFiles } from './test/suites/suites.ts';

// What needs root, a runtime or a registry lives in test/e2e and has a runner of its own: `make e2e`.
const files = chosenFiles(unitFiles());

/** The tests of these modules get their clock, disk and network as parameters, and leave nothing in their process. */
const selfContained =
  /^test\/(actions|agent|api|base|cluster|docker|dockerfile|graph|manager(?!\/store)|model|spec|ui)\//;

/** Loading the source takes longer than most tests, so files share a process unless they or their helpers mock it. */
function canShareProcess(file: string): boolean {
  return selfContained.test(file) && !withHelpers(file).some(replacesParts);
}

function replacesParts(file: string): boolean {
  return file.startsWith('test/operators/') || /\bvi\./.test(readFileSync(file, 'utf8'));
}

const shared = files.filter(canShareProcess);

const config: ViteUserConfig = defineConfig({
  test: {
    // No test asks the Docker of this machine.
    env: { DOCKER_HOST: 'unix:///nonexistent.sock' },
    projects: [
      {
        extends: true,
        test: { name: 'shared', include: shared, isolate: false },
      },
      {
        extends: true,
        test: { name: 'alone', include: files.filter((file) => !shared.includes(file)) },
      },
    ],
    // Later runs don't transform the files that haven't changed.
    fsModuleCache: true,
    fsModuleCachePath: '.cache/vitest',
    // By default, one core stays idle: half of a small machine.
    maxWorkers: availableParallelism(),
    // These tests are never retried, so a deadline must only end a test that hangs, also on a busy machine.
    testTimeout: 90_000,
    hookTimeout: 90_000,
    expect: { poll: { timeout: 20_000 } },
  },
});
export default config;
