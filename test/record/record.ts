import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isStale } from './staleness.ts';

export const root = join(import.meta.dirname, '..', '..');
const recordPath = join(import.meta.dirname, 'passes.txt');

/** The last pass of a test file (`test/…`), a lab (`lab-…`) or a benchmark (`bench/…`). */
export type Pass = {
  /** `skipped`: the machine lacked what its tests need. */
  readonly result: 'passed' | 'skipped';
  readonly commit: string;
  /** The number of commits up to that one. Unlike the commit's name, it still tells the age after a rebase. */
  readonly height: number;
  readonly seconds: number;
  /** Of the test file as it ran, and `-` for other entries. */
  readonly digest: string;
};
export type Passes = ReadonlyMap<string, Pass>;
export type Run = Pick<Pass, 'result' | 'seconds'> & { readonly name: string };

const heading =
  '# Only runs of the tests write this file: name, result, commit, its height, seconds, digest.\n';

/** Other lines are ignored, and the newest line of a name counts, so even a conflict of a merge can be read. */
export function parsePasses(text: string): Passes {
  const passes = new Map<string, Pass>();
  for (const [, name, result, commit, height, seconds, digest] of text.matchAll(
    /^(\S+) (passed|skipped) (\w+) (\d+) (\d+(?:\.\d+)?) (\S+)$/gm,
  )) {
    const pass = { result, commit, height: Number(height), seconds: Number(seconds), digest } as Pass;
    if (pass.height >= (passes.get(name)?.height ?? 0)) passes.set(name, pass);
  }
  return passes;
}

export function formatPasses(passes: Passes): string {
  const lines = [...passes].map(
    ([name, one]) => `${name} ${one.result} ${one.commit} ${one.height} ${one.seconds} ${one.digest}\n`,
  );
  return heading + lines.sort().join('');
}

export function readPasses(): Passes {
  return parsePasses(existsSync(recordPath) ? readFileSync(recordPath, 'utf8') : '');
}

/** A skipped run leaves the pass of another machine in the record, until that pass is stale. */
export function withPass(passes: Passes, name: string, pass: Pass): Passes {
  const isWeaker =
    pass.result === 'skipped' &&
    passes.get(name)?.result === 'passed' &&
    !isStale(name, passes, pass.height);
  return isWeaker ? passes : new Map(passes).set(name, pass);
}

/** Adds these runs to the record, and drops the test files that are gone. */
export function recordRuns(runs: readonly Run[]): void {
  const head = headOfCheckout();
  if (head === null || runs.length === 0) return;
  let passes: Passes = new Map(
    [...readPasses()].filter(([name]) => !isTestFile(name) || existsSync(join(root, name))),
  );
  for (const { name, result, seconds } of runs)
    passes = withPass(passes, name, {
      ...head,
      result,
      seconds: Number(seconds.toFixed(seconds < 10 ? 1 : 0)),
      digest: digestOf(name),
    });
  writeFileSync(`${recordPath}.new`, formatPasses(passes));
  renameSync(`${recordPath}.new`, recordPath);
}

/** null: the checkout lacks the history. */
export function headOfCheckout(): Pick<Pass, 'commit' | 'height'> | null {
  const git = (...args: string[]): string =>
    spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout?.trim() ?? '';
  if (git('rev-parse', '--is-shallow-repository') !== 'false') return null;
  return {
    commit: git('rev-parse', '--short=8', 'HEAD'),
    height: Number(git('rev-list', '--count', 'HEAD')),
  };
}

export function digestOf(name: string): string {
  return isTestFile(name) ? hash('sha256', readFileSync(join(root, name))).slice(0, 8) : '-';
}

function isTestFile(name: string): boolean {
  return name.startsWith('test/');
}
