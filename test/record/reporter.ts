import type { SerializedError } from 'vitest';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { secondsOf } from '../count-reporter.ts';
import { recordRuns, type Run } from './record.ts';

/** Adds the test files that have passed as a whole to the record. */
export default class RecordReporter implements Reporter {
  #isFiltered = false;

  onInit({ config }: Vitest): void {
    this.#isFiltered = config.testNamePattern !== undefined;
  }

  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    const blamed = unhandled.map((error) => error['VITEST_TEST_PATH']);
    // An error that names no file may be the fault of any.
    if (this.#isFiltered || blamed.includes(undefined)) return;
    recordRuns(modules.filter((module) => !blamed.includes(module.moduleId)).flatMap(runOf));
  }
}

function runOf(module: TestModule): Run[] {
  const state = module.state();
  const isAborted = [...module.children.allTests('pending')].length > 0;
  if ((state !== 'passed' && state !== 'skipped') || isAborted) return [];
  const hasPassed = [...module.children.allTests('passed')].length > 0;
  return [
    {
      name: module.relativeModuleId,
      result: hasPassed ? 'passed' : 'skipped',
      seconds: secondsOf(module),
    },
  ];
}
