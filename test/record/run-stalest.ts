// make test-stale [MINUTES=n] [ONLY=beginning,…] [SHARD=i/n]: runs the entries of the record that have not passed for
// the longest time. The last line is: N passed, N failed.
import { spawnSync } from 'node:child_process';
import { benchFiles, loadBenches } from '../bench/bench-files.ts';
import { hasPeers } from '../bench/peers/docker.ts';
import { readPasses, root } from './record.ts';
import { chooseStalest, costOf, kindOf } from './staleness.ts';
import { e2eFiles, isFixed, labs, unitFiles } from './suites.ts';

/** The smallest size of each lab and benchmark that has one. The record may have the seconds of a larger run. */
const smallest: Record<string, { variable: string; seconds: number }> = {
  'lab-faults': { variable: 'MINUTES=5', seconds: 600 },
  'lab-restarts': { variable: 'ROUNDS=2', seconds: 300 },
  'lab-soak': { variable: 'MINUTES=12', seconds: 800 },
  'bench/year': { variable: 'DAYS=30', seconds: 900 },
};
const labsWithDocker = ['lab-apps', 'lab-first-hour', 'lab-import'];

// The commands below have their own meaning for these variables.
const { MINUTES, ONLY, SHARD, MAKEFLAGS: _flags, MAKEOVERRIDES: _overrides, ...env } = process.env;
const seconds = Number(MINUTES || 30) * 60;
const [shard, shards] = (SHARD || '1/1').split('/').map(Number);
if (!(seconds > 0)) refuse(`MINUTES must be a number above 0, not ${MINUTES}`);
if (!(Number.isInteger(shard) && shard >= 1 && shard <= shards))
  refuse(`SHARD must be like 2/8, not ${SHARD}`);

const candidates = (await allEntries())
  .filter((name) => (ONLY ?? '').split(',').some((beginning) => name.startsWith(beginning)))
  .filter((_, index) => index % shards === shard - 1);
if (candidates.length === 0) refuse(`no test file, lab or benchmark begins with ${ONLY}`);
const lacking = hasPeers ? [] : candidates.filter((name) => labsWithDocker.includes(name));
const runnable = candidates.filter((name) => !lacking.includes(name));
const passes = new Map(
  [...readPasses()].map(([name, pass]) => [
    name,
    { ...pass, seconds: smallest[name]?.seconds ?? pass.seconds },
  ]),
);
const chosen = chooseStalest(runnable, passes, { seconds, isFixed });
if (chosen.length === 0) refuse(`nothing fits into ${seconds / 60} minutes: raise MINUTES`);

const { unit = [], e2e = [], lab = [], bench = [] } = Object.groupBy(chosen, kindOf);
const steps = [e2e, unit, ...[...lab, ...bench].map((name) => [name])].filter(
  (names) => names.length > 0,
);
const results = { passed: [] as string[][], failed: [] as string[][] };
for (const [index, names] of steps.entries()) {
  // The estimates may have been too low. A step that has begun is never ended.
  if (index > 0 && process.uptime() + costOf(names[0], passes) > seconds) continue;
  console.log(`\n=== ${titleOf(names)}`);
  const [program, ...args] = commandOf(names);
  const { status } = spawnSync(program, args, { cwd: root, env, stdio: 'inherit' });
  results[status === 0 ? 'passed' : 'failed'].push(names);
}

const ranCount = [...results.passed, ...results.failed].flat().length;
console.log(`\nRan ${ranCount} of ${candidates.length} entries. Commit test/record/passes.txt.`);
if (lacking.length > 0) console.log(`SKIPPED ${lacking.join(' ')}: PEERS names no scripts for Docker`);
for (const names of results.failed) console.log(`FAILED ${titleOf(names)}; see above`);
console.log(`${results.passed.length} passed, ${results.failed.length} failed`);
process.exit(results.failed.length === 0 ? 0 : 1);

async function allEntries(): Promise<string[]> {
  const loaded = await Promise.all(benchFiles().map(loadBenches));
  const benches = loaded.flatMap((file) => file.benches.map(({ name }) => `bench/${name}`));
  return [...e2eFiles(), ...labs(), ...benches, ...unitFiles()];
}

function commandOf(names: readonly string[]): string[] {
  const [name] = names;
  const make = ['make', '--no-print-directory', '-o', 'build', smallest[name]?.variable ?? []].flat();
  return {
    unit: ['vitest', 'run', '--reporter=default', '--reporter=./test/record/reporter.ts', ...names],
    e2e: ['scripts/e2e.sh', ...names],
    lab: [...make, name],
    bench: [...make, 'bench', 'RUNS=1', `ONLY=${name.replace('bench/', '')}$$`],
  }[kindOf(name)];
}

function titleOf(names: readonly string[]): string {
  const kind = kindOf(names[0]) === 'e2e' ? 'end-to-end' : 'unit test';
  return names.length === 1 ? names[0] : `the run of ${names.length} ${kind} files`;
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}
