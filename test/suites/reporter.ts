import type { SerializedError } from 'vitest';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { secondsOf } from '../count-reporter.ts';
import { presentSource } from './checkout.ts';
import { dependsOnKernel, digestFor } from './needs.ts';
import { recordRun, type Run } from './runs.ts';
import { root } from './suites.ts';

/** Records the result of each test file that has run as a whole. */
export default class RunReporter implements Reporter {
  readonly #source = presentSource(root);
  #isFiltered = false;

  onInit({ config }: Vitest): void {
    this.#isFiltered = config.testNamePattern !== undefined;
  }

  onTestModuleEnd(module: TestModule): void {
    this.#record(module, resultOf(module));
  }

  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    const blamed = unhandled.map((error) => error['VITEST_TEST_PATH']);
    // An error that names no file may be the fault of any.
    for (const module of modules)
      if (blamed.includes(module.moduleId) || blamed.includes(undefined)) this.#record(module, 'failed');
  }

  #record(module: TestModule, result: Run['result']): void {
    const name = module.relativeModuleId;
    if (this.#isFiltered) return;
    const digest = digestFor([name], this.#source);
    recordRun({ name, result, digest, commit: this.#source.commit, seconds: secondsOf(module) });
  }
}

function resultOf(module: TestModule): Run['result'] {
  const has = (state: 'pending' | 'passed' | 'skipped'): boolean =>
    [...module.children.allTests(state)].length > 0;
  if (!['passed', 'skipped'].includes(module.state()) || has('pending')) return 'failed';
  if (has('skipped') && dependsOnKernel(module.relativeModuleId)) return 'skipped';
  return has('passed') ? 'passed' : 'skipped';
}
