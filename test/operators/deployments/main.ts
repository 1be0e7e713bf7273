import { useStandIns } from '../stand-ins.ts';
import { printTotals } from '../../totals.ts';

/**
 * `node test/operators/deployments/main.ts SEEDS [FIRST]`: the last line is `N passed, N failed`. A failure prints its
 * `SEED=…`. With a single seed, it also prints what the commands and containers did in both plays.
 */
const [count = 100, first = 1] = process.argv.slice(2).map(Number);
if (![count, first].every((one) => Number.isSafeInteger(one) && one > 0)) {
  console.error('SEEDS and SEED must be whole numbers above 0: make sim-deployments SEEDS=100 SEED=1');
  process.exit(3);
}

await useStandIns([
  [/\/src\/actions\/\S+ \S+\/(own-proxy|access-log)\.ts$/, import.meta.resolve('./proxy.ts')],
  [/\/src\/manager\/trials\.ts \S+\/outside-hosts\.ts$/, import.meta.resolve('./outside.ts')],
]);
for (const name of ['first-visit', 'maintenance', 'routes'])
  await import(`../../../src/actions/ingress/${name}.ts`);
const { judge } = await import('./law.ts');
const { storyOf } = await import('./story.ts');

const tally = new Map<string, number>();
const add = (name: string, times: number): void => void tally.set(name, (tally.get(name) ?? 0) + times);
let failed = 0;
for (let seed = first; seed < first + count; seed += 1) {
  const { failure, plays, isTie } = await judge(storyOf(seed));
  for (const [name, times] of plays[0].world.tally) if (!name.startsWith('commands')) add(name, times);
  if (isTie === true) add('ties', 1);
  for (const [index, { world }] of count === 1 ? plays.entries() : [])
    console.log(
      [index === 0 ? 'one node' : 'three nodes', ...world.trace.map((one) => one.text)].join('\n  '),
    );
  if (failure === null) continue;
  failed += 1;
  console.log(`SEED=${seed} ${failure.invariant}: ${failure.message}`);
}
const { user, system } = process.cpuUsage();
console.log(
  Array.from(tally, ([name, times]) => `${name} ${times}`)
    .sort()
    .join(', '),
);
console.log(`${Math.round((user + system) / 1000 / count)} ms of CPU time per seed`);
process.exitCode = printTotals(count - failed, failed);
