import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from './suites.ts';

/** The last run of a test file, a lab or another step of `make release-check` on this machine. */
export type Run = {
  readonly name: string;
  /** `skipped`: the machine lacked what all its tests need. */
  readonly result: 'passed' | 'skipped' | 'failed';
  /** The result of `digestFor` when the run began. */
  readonly digest: string;
  readonly commit: string;
  readonly seconds: number;
};

const path = join(root, '.cache', 'test-runs.txt');

/** Appends a line, so that several runs can write at once, and an interrupted one keeps what it has done. */
export function recordRun({ name, result, digest, commit, seconds }: Run): void {
  mkdirSync(dirname(path), { recursive: true });
  appendFileSync(path, `${name} ${result} ${digest} ${commit} ${seconds.toFixed(1)}\n`);
}

export function lastRuns(text = existsSync(path) ? readFileSync(path, 'utf8') : ''): Map<string, Run> {
  const lines = text.matchAll(/^(\S+) (passed|skipped|failed) (\S+) (\S+) (\d+\.\d)$/gm);
  const runs = new Map<string, Run>();
  for (const [, name, result, digest, commit, seconds] of lines) {
    const former = runs.get(name);
    // A pass in the VM still counts after this kernel has skipped the same file.
    if (result === 'skipped' && former?.result === 'passed' && former.digest === digest) continue;
    runs.set(name, { name, result, digest, commit, seconds: Number(seconds) } as Run);
  }
  return runs;
}

/** `older`: it has passed on other files, at one of the accepted commits. A step without a result has `failed`. */
export type Verdict = Run['result'] | 'older';

export function verdictOf(last: Run | undefined, digest: string, commits: readonly string[]): Verdict {
  if (last?.digest === digest) return last.result;
  return last?.result === 'passed' && commits.includes(last.commit) ? 'older' : 'failed';
}
