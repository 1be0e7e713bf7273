import { casesAboveLimits, casesAtLimits, type LimitCase } from './limit-cases.ts';
import { type LimitCluster, openLimitCluster } from './limit-cluster.ts';
import { printTotals } from '../totals.ts';

// `make lab-limits`: tries applications at every limit and above it. None may cause an election, or touch another one.
// In: a registry on this host's loopback, and the names of the cases; none: all.
const [mirror = '', only] = process.argv.slice(2);
const cases: Readonly<Record<string, LimitCase>> = { ...casesAtLimits, ...casesAboveLimits };
const names = only?.split(',') ?? Object.keys(cases);

async function passes(cluster: LimitCluster, name: string): Promise<boolean> {
  const one = cases[name];
  if (one === undefined) throw new Error(`no case is named ${name}`);
  const before = await cluster.state();
  const problems: string[] = [];
  let longest = { turnMs: 0, command: '' };
  let totalMs = 0;
  cluster.longestTurnsMs();
  for await (const { command, wallMs, problem } of cluster.attempt(name, one)) {
    const turnMs = Math.max(...cluster.longestTurnsMs());
    if (turnMs >= longest.turnMs) longest = { turnMs, command };
    if (problem !== null) problems.push(`${command}: ${problem}`);
    totalMs += wallMs;
  }
  const after = await cluster.state();
  if (after !== before) problems.push(`before:\n${before}\nafterwards:\n${after}`);
  const line = `${name}: ${(totalMs / 1000).toFixed(1)} s, longest turn ${longest.turnMs} ms (${longest.command})`;
  process.stdout.write(`${[line, ...problems].join('\n  ')}\n`);
  return problems.length === 0;
}

const cluster = await openLimitCluster(mirror);
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void cluster.lab.close().then(() => process.exit(130)));
let failed = 0;
try {
  for (const name of names) if (!(await passes(cluster, name))) failed += 1;
} finally {
  await cluster.lab.close();
}
process.exitCode = printTotals(names.length - failed, failed);
