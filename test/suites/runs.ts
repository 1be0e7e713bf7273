import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from './suites.ts';

/** The last run of a test file, a lab or another step of `make release-check` on this machine. */
export type Run = {
  readonly name: string;
  /** `skipped`: the machine lacked what all its tests need. */
  readonly result: 'passed' | 'skipped' | 'failed';
  /** The result of `presentSource` when the run began. */
  readonly source: string;
  readonly seconds: number;
};

const path = join(root, '.cache', 'test-runs.txt');

/** Appends a line, so that several runs can write at once, and an interrupted one keeps what it has done. */
export function recordRun({ name, result, source, seconds }: Run): void {
  mkdirSync(dirname(path), { recursive: true });
  appendFileSync(path, `${name} ${result} ${source || '-'} ${seconds.toFixed(1)}\n`);
}

export function lastRuns(text = existsSync(path) ? readFileSync(path, 'utf8') : ''): Map<string, Run> {
  const lines = text.matchAll(/^(\S+) (passed|skipped|failed) (\S+) ([\d.]+)$/gm);
  return new Map(
    lines.map(([, name, result, source, seconds]) => [
      name,
      { name, result, source, seconds: Number(seconds) } as Run,
    ]),
  );
}

/** The names whose last run has not passed on an accepted source. */
export function withoutPass(
  names: readonly string[],
  runs: ReadonlyMap<string, Run>,
  isAccepted: (source: string) => boolean,
): string[] {
  return names.filter((name) => {
    const last = runs.get(name);
    return last?.result !== 'passed' || !isAccepted(last.source);
  });
}
