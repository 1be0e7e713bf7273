import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { home } from '../../e2e/product/world.ts';
import type { Order, Summary } from './job.ts';
import { storyOf } from './story.ts';
import { printTotals } from '../../totals.ts';

// Plays stories on Docker and on Flotilla, and prints where Flotilla fails. See ../README.md.

const { STORIES: kind, SEED = '1', SEEDS = '100', JOBS = '1', MINUTES = 'Infinity' } = process.env;
const { STEPS = '', RELEASE = '' } = process.env;
if (kind !== 'compose' && kind !== 'swarm') throw new Error('STORIES must be compose or swarm');
const beganMs = Date.now();
let endMs = beganMs + Math.min(Number(MINUTES), 1e6) * 60_000;
const seeds = SEED.includes(',')
  ? SEED.split(',').map(Number)
  : Array.from({ length: Number(SEEDS) }, (_, index) => Number(SEED) + index);
const stories: Pick<Order, 'name' | 'steps'>[] =
  STEPS === ''
    ? seeds.map((seed) => ({ name: `SEED=${seed}`, steps: storyOf(kind, seed) }))
    : STEPS.split('|').map((steps) => ({ name: 'STEPS', steps: steps.trim().split(/\s*;\s*/) }));
const summaries: Summary[] = [];
const kinds = new Set<string>();

// Ctrl-C ends the run after the present stories, so that no daemon is left.
process.on('SIGINT', () => (endMs = 0));
const release =
  RELEASE === ''
    ? []
    : [execFileSync(join(home, 'scripts/build-release.sh'), [RELEASE], { encoding: 'utf8' }).trim()];
await Promise.all(Array.from({ length: Math.min(Number(JOBS), stories.length) }, keepBusy));
printSummary();

/** Gives one story after another to a job. A job that has broken down fails its story, and is replaced. */
async function keepBusy(): Promise<void> {
  const hasWork = (): boolean => stories.length > 0 && Date.now() < endMs;
  while (hasWork()) {
    const argv = [process.execPath, join(import.meta.dirname, 'job.ts'), `${kind}`, ...release];
    const job = spawn(join(home, 'scripts/isolated.sh'), argv, {
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const ended = once(job, 'close');
    const answers = createInterface(job.stdout)[Symbol.asyncIterator]();
    for (let isSound = true; isSound && hasWork();) {
      const [story] = stories.splice(0, 1);
      job.stdin.write(`${JSON.stringify({ ...story, knownKinds: [...kinds], endMs })}\n`);
      const { done, value } = await answers.next();
      isSound = done !== true;
      note(isSound ? JSON.parse(value) : breakdownOf(story.name));
    }
    job.stdin.end();
    await ended;
  }
}

function breakdownOf(name: string): Summary {
  const text = `FAILED ${name}: the job has ended with the error above`;
  return { hasPassed: false, text, kinds: [], warnings: [], turns: 0, compared: 0, costs: {} };
}

function note(summary: Summary): void {
  summaries.push(summary);
  for (const one of summary.kinds) kinds.add(one);
  console.log(summary.text);
}

function printSummary(): void {
  const sum = (of: (one: Summary) => number): number => summaries.reduce((all, one) => all + of(one), 0);
  const warnings = summaries.flatMap((one) => one.warnings);
  for (const [code, all] of Map.groupBy(warnings, (one) => one.code))
    console.log(`${all.length} × ${code} where Docker doesn't warn, such as: ${all[0].line}`);
  for (const engine of ['Docker', 'Flotilla'] as const) {
    const count = sum((one) => Number(engine in one.costs));
    const mean = (key: 'wallMs' | 'processorMs'): string =>
      (sum((one) => one.costs[engine]?.[key] ?? 0) / count / 1000).toFixed(1);
    if (count > 0)
      console.log(
        `a story on ${engine}: ${mean('wallMs')} s, ${mean('processorMs')} s of processor time`,
      );
  }
  const minutes = ((Date.now() - beganMs) / 60_000).toFixed(1);
  console.log(
    `${sum((one) => one.turns)} steps judged in ${minutes} minutes, ` +
      `${sum((one) => one.compared)} of them compared with Docker; ${kinds.size} kinds of findings`,
  );
  const passed = sum((one) => Number(one.hasPassed));
  process.exitCode = printTotals(passed, summaries.length - passed);
}
