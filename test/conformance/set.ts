import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { printTotals } from '../totals.ts';

/** A file with recorded cases; only the set's runner knows their other fields. */
export type CaseFile = { readonly cases: readonly Case[]; readonly [list: string]: unknown };
export type Case = { readonly id: string; readonly [field: string]: unknown };

/** Whether the result of a case matches; `why` describes the difference. */
export type CaseResult = {
  readonly id: string;
  readonly ok: boolean;
  readonly why?: string;
  /** It can't be run, because the set does not contain all its files. */
  readonly outside?: boolean;
};

/** Runs a set: one result for each case in a file, in the same order. */
export type RunSet = (cases: readonly Case[]) => CaseResult[];

export function readCases(path: string): readonly Case[] {
  const file: CaseFile = JSON.parse(readFileSync(path, 'utf8'));
  // `paths: "tree"` refers to the list with that name beside the cases.
  return file.cases.map((one) =>
    typeof one['paths'] === 'string' ? { ...one, paths: file[one['paths']] } : one,
  );
}

/** The directory of the recorded cases. Without `CASES`, it is a path that doesn't exist, and names that variable. */
export function casesRoot(): string {
  return process.env['CASES'] ?? '$CASES';
}

/** The sets that tests read, by their path below `casesRoot`. test/conformance/README.md describes them. */
export const caseSets = [
  'build/builds',
  'build/leaf',
  'cases/compose-go',
  'cases/compose-probes.json',
  'cases/lib',
  'cases/raft',
  'cases/swarm',
  'engine',
  'linearizability',
  'oci/runtime',
  'raft-transcripts',
  'stacks',
  'stacks-expected/compose-calls',
  'stacks-expected/config',
  'stacks-expected/stack-calls',
] as const;

export function hasSets(...sets: readonly (typeof caseSets)[number][]): boolean {
  return sets.every((set) => existsSync(join(casesRoot(), set)));
}

export function missingSets(): string[] {
  return caseSets.filter((set) => !hasSets(set));
}

/** For runners that search a whole directory: if it does not exist, says so and ends the process. */
export function requireCases(root: string, what: string): void {
  if (existsSync(root)) return;
  console.log(`${what}: ${root} does not exist; set CASES=DIR`);
  process.exit(printTotals(0, 0));
}

/** Compares a result with the `expect` or `error` of a case. Error messages can differ. */
export function judge(
  one: Case,
  outcome:
    | { readonly ok: true; readonly value: unknown }
    | { readonly ok: false; readonly message: string },
): CaseResult {
  if ('error' in one) {
    return outcome.ok
      ? {
          id: one.id,
          ok: false,
          why: `expected the error ${JSON.stringify(one['error'])}, got ${stableText(outcome.value)}`,
        }
      : { id: one.id, ok: true };
  }
  if (!outcome.ok)
    return {
      id: one.id,
      ok: false,
      why: `expected ${stableText(one['expect'])}, got the error ${JSON.stringify(outcome.message)}`,
    };
  const got = stableText(outcome.value);
  const want = stableText(one['expect']);
  return got === want
    ? { id: one.id, ok: true }
    : { id: one.id, ok: false, why: `expected ${want}, got ${got}` };
}

/** JSON with sorted keys, so that equal values have equal strings. */
export function stableText(value: unknown): string {
  return JSON.stringify(sorted(value)) ?? 'undefined';
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, one]) => [key, sorted(one)]),
  );
}
