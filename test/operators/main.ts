import { useStandIns } from './stand-ins.ts';
import { printTotals } from '../totals.ts';

/**
 * `node test/operators/main.ts SEEDS [FIRST]`: the last line is `N passed, N failed`. A failure prints its `SEED=…`
 * and the steps that it needs. With a single seed, it also prints what the commands and containers did.
 * `node test/operators/main.ts moves` runs move-faults.ts instead, `backups` runs backup-cases.ts, and
 * `week SEEDS [FIRST]` only takes the steps of releases/.
 */
const isFixed = ['moves', 'backups'].includes(process.argv[2] ?? '');
const isWeek = process.argv[2] === 'week';
const [count = 100, first = 1] = process.argv.slice(isFixed || isWeek ? 3 : 2).map(Number);
if (![count, first].every((one) => Number.isSafeInteger(one) && one > 0)) {
  console.error('SEEDS and SEED must be whole numbers above 0: make sim-operators SEEDS=100 SEED=1');
  process.exit(3);
}

/** Later failures of the same invariant only get one line. */
const tracesMax = 1;

await useStandIns();
const { runSeed, shortened } = await import('./run-seed.ts');
const script = isWeek ? (await import('./releases/steps.ts')).week : undefined;

const failures = new Map<string, number>();
const tally = new Map<string, number>();
let runs = isFixed ? 0 : count;
if (isFixed)
  for await (const { name, failure, trace, ...result } of process.argv[2] === 'moves'
    ? (await import('./move-faults.ts')).moveRuns()
    : (await import('./backup-cases.ts')).backupRuns()) {
    runs += 1;
    for (const [name, times] of result.tally) tally.set(name, (tally.get(name) ?? 0) + times);
    if (failure === null) continue;
    console.log(
      `${name}: ${failure.message}`,
      ...(failures.size > 0 ? [] : trace.map(({ text }) => `\n${text}`)),
    );
    failures.set(failure.invariant, (failures.get(failure.invariant) ?? 0) + 1);
  }
for (let seed = first; !isFixed && seed < first + count; seed += 1) {
  const result = await runSeed(seed, new Set(), script);
  for (const [name, times] of result.tally) tally.set(name, (tally.get(name) ?? 0) + times);
  const { failure } = result;
  if (failure !== null) failures.set(failure.invariant, (failures.get(failure.invariant) ?? 0) + 1);
  const isTraced =
    count === 1 || (failure !== null && (failures.get(failure.invariant) ?? 0) <= tracesMax);
  const shown = isTraced && !isWeek ? await shortened(seed, result) : result;
  if (shown.failure !== null)
    console.log(`SEED=${seed} ${shown.failure.invariant}: ${shown.failure.message}`);
  for (const line of isTraced ? shown.trace : [])
    if (count === 1 || !line.isDetail) console.log(`    ${line.text}`);
}
const listed = (counts: ReadonlyMap<string, number>): string =>
  Array.from(counts, ([name, times]) => `${name} ${times}`)
    .sort()
    .join(', ');
const { user, system } = process.cpuUsage();
const failed = [...failures.values()].reduce((sum, one) => sum + one, 0);
console.log(`${listed(tally)}\n${Math.round((user + system) / 1000 / runs)} ms of CPU time per seed`);
if (failed > 0) console.log(`violated: ${listed(failures)}`);
process.exitCode = printTotals(runs - failed, failed);
