import { writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { cpuGroupOf, makeCpuGroup } from '../bench/cpu-group.ts';
import {
  type Difference,
  differencesOf,
  isParting,
  kindOf,
  mayPass,
  minimize,
  type Way,
} from './compare.ts';
import { type Engine, prepareEngines } from './engines.ts';
import { factsOf, type Outcome } from './facts.ts';
import { intended } from './intended.ts';
import { recorder } from './records.ts';
import { pathsOf, type Step, stepsOf } from './steps.ts';
import { undisturbed } from './undisturbed.ts';
import { printTotals } from '../totals.ts';

// Runs the same steps against dockerd and Flotilla, and prints where they differ. See README.md.

const stepsPerSeed = 10;
/** How long Flotilla may take for what follows the end of a command. Only a difference waits that long. */
const settleMs = 3000;

type Lane = { readonly way: Way; readonly engine: Engine };
type Failure = {
  readonly steps: readonly Step[];
  readonly difference: Difference;
  readonly stderr: string;
};

const {
  SEED = '1',
  SEEDS = '100',
  JOBS = '1',
  MINUTES = 'Infinity',
  MINIMIZE = '1',
  STEPS = '',
} = process.env;
let endMs = performance.now() + Number(MINUTES) * 60_000;
const counts = { passed: 0, failed: 0, steps: 0 };
const reported = new Set<string>();
const sequences: (readonly [name: string, steps: readonly Step[]])[] =
  STEPS === ''
    ? Array.from({ length: Number(SEEDS) }, (_, index) => Number(SEED) + index).map((seed) => [
        `SEED=${seed}`,
        stepsOf(seed, stepsPerSeed),
      ])
    : STEPS.split('|').map((steps) => ['STEPS', steps.trim().split(/\s*;\s*/)]);

// Ctrl-C ends the run after the present sequences, so that no daemon is left.
process.on('SIGINT', () => (endMs = 0));
await using opened = new AsyncDisposableStack();
const cpu = opened.adopt(makeCpuGroup('differential'), (one) => one.remove());
const engines = await prepareEngines(opened);
const recordOf = recorder(engines.startDocker);
const formerGroup = cpuGroupOf(process.pid);
opened.defer(() => writeFileSync(`${formerGroup}/cgroup.procs`, String(process.pid)));
cpu.add(process.pid);
const jobs: Lane[][] = [];
while (jobs.length < Number(JOBS))
  jobs.push([
    { way: 'socket', engine: await engines.startFlotilla('socket') },
    { way: 'command', engine: await engines.startFlotilla('command') },
  ]);
const startUpMs = cpu.usedMs();
await Promise.all(
  jobs.map(async (lanes) => {
    while (sequences[0] !== undefined && performance.now() < endMs)
      await check(lanes, ...sequences.shift());
  }),
);
const each = (ms: number): string => (ms / 1000 / (counts.passed + counts.failed)).toFixed(1);
const [inAll, ofDocker] = [cpu.usedMs() - startUpMs + engines.dockerMs(), engines.dockerMs()].map(each);
console.log(
  `${counts.steps} steps compared; ${inAll} s of processor time for a sequence, ${ofDocker} s in dockerd`,
);
process.exitCode = printTotals(counts.passed, counts.failed);

async function check(lanes: readonly Lane[], name: string, steps: readonly Step[]): Promise<void> {
  const outcomes = await recordOf(steps);
  const failures = (await Promise.all(lanes.map((lane) => run(lane, steps, outcomes)))).flat();
  counts[failures.length === 0 ? 'passed' : 'failed'] += 1;
  if (failures.length > 0) console.log(`FAILED ${name}`);
  let last = '';
  for (const { steps: whole, difference, stderr } of failures) {
    const { way, key, docker = 'nothing', flotilla = 'nothing' } = difference;
    const kind = kindOf(difference);
    if (STEPS === '' && reported.has(kind)) continue;
    reported.add(kind);
    const [lane] = lanes.filter((one) => one.way === way);
    const fails = async (fewer: readonly Step[]): Promise<boolean> =>
      (await run(lane, fewer, await recordOf(fewer))).some((one) => kindOf(one.difference) === kind);
    const shown = (MINIMIZE === '0' ? whole : await minimize(whole, fails)).join('; ');
    if (shown !== last) console.log(`  STEPS='${shown}'`);
    last = shown;
    // Of several lines or names, those that both sides have are left out.
    const [theirs, ours] = [docker, flotilla].map((text) => new Set(text.split(' + ')));
    const only = (one: Set<string>, other: Set<string>): string =>
      [...one.difference(other)].join(' + ') || 'no more';
    console.log(`    ${key}: Docker has ${only(theirs, ours)}, the ${way} has ${only(ours, theirs)}`);
    if (key === 'exit' && stderr !== '') console.log(stderr.trimEnd().replace(/^/gm, '      '));
  }
}

function run(lane: Lane, steps: readonly Step[], theirs: readonly Outcome[]): Promise<Failure[]> {
  return undisturbed(
    () => runOnce(lane, steps, theirs),
    (failures) => failures.length === 0,
  );
}

async function runOnce(
  { way, engine }: Lane,
  steps: readonly Step[],
  theirs: readonly Outcome[],
): Promise<Failure[]> {
  await engine.clear();
  const failures: Failure[] = [];
  const ours: Outcome[] = [];
  /** A difference that stays is only reported after the step that has caused it. */
  let known = new Set<string>();
  for (const [index, step] of steps.entries()) {
    counts.steps += 1;
    const done = steps.slice(0, index + 1);
    const expected = factsOf(withoutFailedCreation(step, theirs[index]), theirs[index - 1], way);
    engine.observer.beginStep();
    const ran = await engine.run(step);
    const both = {
      way,
      step,
      earlier: steps.slice(0, index),
      ...ran,
      docker: theirs[index],
    };
    if (intended.some(({ parts }) => parts?.(both))) break;
    const isNew = (one: Difference): boolean =>
      !known.has(textOf(one)) && !intended.some(({ explains }) => explains?.(one, both));
    const look = async (): Promise<Difference[]> => {
      ours[index] = { ...ran, ...(await engine.observer.look(pathsOf(done))) };
      return differencesOf({ way, step }, expected, factsOf(ours[index], ours[index - 1], way));
    };
    const differences = await settled(look, (one) => mayPass(one) && isNew(one));
    failures.push(
      ...differences
        .filter(isNew)
        .map((difference) => ({ steps: done, difference, stderr: ran.stderr })),
    );
    if (differences.some(isParting)) break;
    known = new Set(
      differences.filter(({ key }) => key.includes('.') && !key.endsWith('.events')).map(textOf),
    );
  }
  return failures;
}

/** Docker also reports the end of a copy that it could not create. */
function withoutFailedCreation(step: Step, outcome: Outcome): Outcome {
  const ends = outcome.events.filter((one) => one.action === 'destroy');
  if (!step.startsWith('recreate ') || outcome.code === 0 || ends.length !== 2) return outcome;
  return { ...outcome, events: outcome.events.filter((one) => one !== ends[1]) };
}

/** Without the container's name, which may change. */
function textOf({ key, docker, flotilla }: Difference): string {
  return [key.replace(/^[^.]+/, ''), docker, flotilla].join('\n');
}

async function settled(
  look: () => Promise<Difference[]>,
  isAwaited: (one: Difference) => boolean,
): Promise<Difference[]> {
  const deadlineMs = performance.now() + settleMs;
  for (let pauseMs = 25; ; pauseMs *= 2) {
    const isLast = performance.now() > deadlineMs;
    const differences = await look();
    if (isLast || !differences.some(isAwaited)) return differences;
    await setTimeout(pauseMs);
  }
}
