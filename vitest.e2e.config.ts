// @ts-nocheck: only src/ is type-checked.
import { defineConfig } from 'vitest/config';
import type { ViteUserConfig } from 'vitest/config';
import { isolatedPool } from './test/e2e/isolated-pool.ts';
import { chosenFiles } from './test/suites/chosen.ts';
import { SlowFirst } from './test/suites/slow-first.ts';
import { e2eFiles, e2eWorkers } from './test/suites/suites.ts';

// The tests that need root, the kernel, a runtime or a registry.
const config: ViteUserConfig = defineConfig({
  test: {
    include: chosenFiles(e2eFiles()),
    globalSetup: ['test/e2e/prepare-machine.ts'],
    // Later runs don't transform the files that haven't changed.
    fsModuleCache: true,
    fsModuleCachePath: '.cache/vitest',
    setupFiles: ['test/e2e/keep-logs.ts'],
    pool: isolatedPool,
    isolate: true,
    maxWorkers: e2eWorkers,
    sequence: { sequencer: SlowFirst },
    testTimeout: 120_000,
    hookTimeout: 60_000,
    // Most polls run the command, which takes processor time from the daemons that the test waits for.
    expect: { poll: { timeout: 20_000, interval: 150 } },
  },
});
export default config;
