import { defineConfig } from 'vitest/config';
import type { ViteUserConfig } from 'vitest/config';
import { isolatedPool } from './test/e2e/isolated-pool.ts';
import { shortSuite } from './test/e2e/short-suite.ts';
import { SlowFirst } from './test/e2e/slow-first.ts';
import { readPasses } from './test/record/record.ts';
import { e2eWorkers } from './test/record/staleness.ts';
import { e2eFilesOfCi } from './test/record/suites.ts';

// `make test` sets SUITE=short, `make test-long` SUITE=long, and `make test-ci` SUITE=ci. Otherwise, all files run.
const suite = process.env['SUITE'] ?? 'all';
const listed: Record<string, string[]> = { short: [...shortSuite], ci: e2eFilesOfCi(readPasses()) };

// The tests that need root, the kernel, a runtime or a registry.
const config: ViteUserConfig = defineConfig({
  test: {
    include: listed[suite] ?? ['test/e2e/**/*.e2e.ts'],
    exclude: suite === 'long' ? [...shortSuite] : [],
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
