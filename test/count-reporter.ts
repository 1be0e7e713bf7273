import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { SerializedError } from 'vitest';
import type { Reporter, TestCase, TestModule, TestSuite } from 'vitest/node';
import { missingSets } from './conformance/set.ts';

const linesMax = 4;
const lineLengthMax = 220;

/**
 * For scripts/test.sh: writes to the directory COUNTS the files `counts` (for each file with tests: passed, failed
 * and its path), `durations` (its seconds and its path), `skipped` (lines that name the tests that did not run, and
 * why), and `failures` (a line for each failure: its name and the first lines of its message, separated by tabs).
 * A failed hook, an unreadable file and an unhandled error count like a test; the path of unhandled errors is `-`.
 */
export default class CountReporter implements Reporter {
  /** Written immediately, so that an aborted run also shows its failures. */
  onTestCaseResult(test: TestCase): void {
    if (test.result().state !== 'failed') return;
    const name = `${test.module.relativeModuleId} > ${test.fullName}`;
    process.stdout.write(
      `FAILED ${describeFailure(name, test.result().errors ?? []).replaceAll('\t', '\n    ')}\n`,
    );
  }

  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    const dir = process.env['COUNTS'];
    if (dir === undefined) throw new Error('COUNTS is not set: the directory for the counts');
    const write = (name: string, lines: readonly string[]): void =>
      writeFileSync(join(dir, name), lines.map((line) => `${line}\n`).join(''));
    write('counts', [
      ...modules.map(
        (module) =>
          `${[...module.children.allTests('passed')].length} ${failuresOf(module).length} ${module.relativeModuleId}`,
      ),
      ...(unhandled.length > 0 ? [`0 ${unhandled.length} -`] : []),
    ]);
    write(
      'durations',
      modules.map((module) => `${secondsOf(module).toFixed(1)} ${module.relativeModuleId}`),
    );
    write('skipped', skippedOf(modules.filter((module) => !lacksCases(module))));
    write('failures', [
      ...modules.flatMap(failuresOf),
      ...unhandled.map((error) => describeFailure('an unhandled error', [error])),
    ]);
  }
}

export function secondsOf(module: TestModule): number {
  const { prepareDuration, collectDuration, duration } = module.diagnostic();
  return (prepareDuration + collectDuration + duration) / 1000;
}

/** The summary names the missing sets in one line, instead of all the tests that read them. */
function lacksCases(module: TestModule): boolean {
  return (
    missingSets().length > 0 &&
    /\b(hasSets|casesRoot|CASES)\b/.test(readFileSync(module.moduleId, 'utf8'))
  );
}

function failuresOf(module: TestModule): string[] {
  const name = module.relativeModuleId;
  const hooks = (part: TestModule | TestSuite, title: string): string[] =>
    part.errors().length > 0 ? [describeFailure(title, part.errors())] : [];
  return [
    ...hooks(module, `${name} (around its tests)`),
    ...[...module.children.allSuites()].flatMap((suite) =>
      hooks(suite, `${name} > ${suite.fullName} (around its tests)`),
    ),
    ...[...module.children.allTests('failed')].map((test) =>
      describeFailure(`${name} > ${test.fullName}`, test.result().errors ?? []),
    ),
  ];
}

/** A line for each reason. Also names suites without tests: a suite whose cases are missing can't register them. */
function skippedOf(modules: readonly TestModule[]): string[] {
  const tests = modules.flatMap((module) => [...module.children.allTests('skipped')]);
  const counted = [...Map.groupBy(tests, reasonToSkip)].flatMap(([reason, same]) => {
    const files = new Set(same.map((test) => test.module.relativeModuleId));
    return reason === null ? [] : `${same.length}, because ${reason}: ${[...files].join(' ')}`;
  });
  const empty = modules
    .flatMap((module) => [...module.children.allSuites()])
    .filter((suite) => suite.state() === 'skipped' && suite.children.size === 0)
    .map((suite) => `all of ${suite.module.relativeModuleId} > ${suite.fullName}`);
  return [...counted, ...empty].map((line) => `SKIPPED ${line}`);
}

/** null: the test was skipped because a hook has failed, and is included in that failure. */
function reasonToSkip(test: TestCase): string | null {
  const result = test.result();
  if (result.state === 'skipped' && result.note !== undefined) return result.note;
  if (test.options.mode !== 'skip') return null;
  return (
    (test.meta() as { skipReason?: string }).skipReason ?? 'they are meant for other machines or targets'
  );
}

/** The error of the tested program, wherever it is in the message, and the first lines of the message. */
function describeFailure(
  name: string,
  errors: readonly { readonly message: string; readonly diff?: string | undefined }[],
): string {
  const lines = errors
    .flatMap((error) => [error.message, error.diff ?? ''])
    .flatMap((text) => stripVTControlCharacters(text).split('\n'))
    .map((line) => line.replaceAll('\t', ' ').trimEnd())
    .filter((line) => !/^\s*$|^- Expected$|^\+ Received$|^[-+] [[\]{}]+,?$/.test(line));
  const own = lines.filter((line) => /\berror:? [A-Z]+_[A-Z_]+/.test(line)).slice(0, 2);
  const first = lines.filter((line) => !own.includes(line)).slice(0, linesMax - own.length);
  return [name, ...own, ...first].map((line) => line.slice(0, lineLengthMax)).join('\t');
}
