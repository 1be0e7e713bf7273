// Runs every set of recorded cases below a directory: `node test/conformance/run.ts [directory]`. Prints one
// line per set, each difference, and finally `N passed, N failed`. Complete builds need root and containers:
// by default, one in six is built; with BUILDS=all, all of them; otherwise those whose ID matches BUILDS.
import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { playBuildSets, readBuildSets } from './builds/play-sets.ts';
import { buildSets } from './build-sets.ts';
import { planSet } from './plan-set.ts';
import { leafSets } from './leaf-sets.ts';
import { runSet as ports } from './lib-ports.ts';
import { runSet as reference } from './lib-reference.ts';
import { runSet as shellwords } from './lib-shellwords.ts';
import { runSet as units } from './lib-units.ts';
import { differenceOf } from './differences.ts';
import { readStackLines, runLoad, runProbes, runStacks, stacksFor } from './load-sets.ts';
import { modelSets } from './model-sets.ts';
import { casesRoot, readCases, requireCases } from './set.ts';
import type { Case, CaseResult, RunSet } from './set.ts';
import { printTotals } from '../totals.ts';

const byFolder: Readonly<Record<string, Readonly<Record<string, RunSet>>>> = {
  'compose-go': { ...leafSets, ...modelSets, load: runLoad },
  leaf: { ...buildSets, args: planSet },
  lib: { ports, reference, shellwords, units },
};

/** Kinds of cases that are used elsewhere in the project. */
const otherKinds: readonly string[] = [
  'docker-cli',
  'swarm',
  'raft',
  'engine',
  'api',
  'oci',
  'compose-calls',
  'stack-calls',
  'stacks',
  'linearizability',
  'raft-transcripts',
];

const root = resolve(process.argv[2] ?? casesRoot());
requireCases(root, 'cases of the Compose language and of builds');
let passed = 0;
let failed = 0;
const skipped = new Set<string>();
const outside: string[] = [];
const intended: string[] = [];
const buildFolders: string[] = [];

for (const path of filesBelow(root)) {
  const cases = casesOf(path);
  const all = cases === undefined ? undefined : resultsOf(path, cases);
  if (cases !== undefined && all !== undefined) count(relative(root, path), cases, all);
}
await runBuilds();
for (const kind of [...skipped].sort()) console.log(`skipped: ${kind} (not of the Compose language)`);
for (const line of intended) console.log(`differs on purpose: ${line}`);
for (const id of outside) console.log(`not run: ${id} reads files that the set does not hold`);
process.exitCode = printTotals(passed, failed);

function count(name: string, cases: readonly Case[], all: readonly CaseResult[]): void {
  for (const one of cases) {
    const reason = differenceOf(one);
    if (reason !== undefined) intended.push(`${name} ${one.id}: ${reason}`);
  }
  const meant = new Set(cases.filter((one) => differenceOf(one) !== undefined).map((one) => one.id));
  const results = all.filter((result) => result.outside !== true && !meant.has(result.id));
  for (const result of all) if (result.outside === true) outside.push(`${name} ${result.id}`);
  const good = results.filter((result) => result.ok).length;
  passed += good;
  failed += results.length - good;
  console.log(`${name}: ${good}/${results.length}`);
  for (const result of results)
    if (!result.ok) console.log(`  ${result.id}: ${(result.why ?? '').slice(0, 600)}`);
}

/** Complete builds need containers and images from a registry, which `scripts/conformance.sh` provides. */
async function runBuilds(): Promise<void> {
  if (buildFolders.length === 0) return;
  if (process.env['FLOTILLA_TEST_MIRROR'] === undefined) {
    console.log('SKIPPED complete builds: containers cannot run here');
    return;
  }
  const sets = buildFolders.flatMap((folder) => readBuildSets(folder, process.env['BUILDS']));
  const results = await playBuildSets(sets);
  for (const set of sets) count(relative(root, set.path), set.cases, results.get(set) ?? []);
}

function casesOf(path: string): readonly Case[] | undefined {
  if (!path.endsWith('.jsonl')) return isKnown(path) ? readCases(path) : undefined;
  return basename(dirname(path)) === 'config' ? readStackLines(path) : undefined;
}

function isKnown(path: string): boolean {
  const name = basename(path, '.json');
  const known =
    name.startsWith('compose-probes') || byFolder[basename(dirname(path))]?.[name] !== undefined;
  if (!known) skipped.add(relative(root, path));
  return known;
}

function resultsOf(path: string, cases: readonly Case[]): CaseResult[] | undefined {
  if (path.endsWith('.jsonl')) {
    const stacks = stacksFor(dirname(path));
    if (stacks === undefined) skipped.add(relative(root, path));
    return stacks === undefined ? undefined : runStacks(cases, stacks);
  }
  const name = basename(path, '.json');
  return name.startsWith('compose-probes')
    ? runProbes(cases)
    : byFolder[basename(dirname(path))]?.[name]?.(cases);
}

function filesBelow(folder: string): string[] {
  return readdirSync(folder)
    .sort()
    .flatMap((name) => {
      const path = join(folder, name);
      if (statSync(path).isDirectory()) {
        if (name === 'builds') {
          buildFolders.push(path);
          return [];
        }
        if (!otherKinds.includes(name)) return filesBelow(path);
        if (name !== 'stacks') skipped.add(relative(root, path));
        return [];
      }
      return /\.jsonl?$/.test(name) ? [path] : [];
    });
}
