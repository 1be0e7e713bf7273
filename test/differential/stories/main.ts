import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { home } from '../../e2e/product/world.ts';
import { recorded } from '../records.ts';
import type { Step } from '../steps.ts';
import type { Kind } from './edits.ts';
import { type Failure, judge, kindOf, type Verdict } from './judge.ts';
import { playOnDocker, type Reference } from './reference.ts';
import { failureText, stepsUpTo, transcriptOf, warningsOf } from './report.ts';
import { shorten } from './shorten.ts';
import { dockerStage, flotillaStage, type Stage } from './stages.ts';
import { storyOf } from './story.ts';

// Plays stories on Docker and on Flotilla, and prints where Flotilla fails. See ../README.md.

const {
  STORIES,
  SEED = '1',
  SEEDS = '100',
  MINUTES = 'Infinity',
  MINIMIZE = '1',
  STEPS = '',
  RELEASE = '',
  KEEP = '',
} = process.env;
if (STORIES !== 'compose' && STORIES !== 'swarm') throw new Error('STORIES must be compose or swarm');
const kind: Kind = STORIES;
const beganMs = performance.now();
let endMs = beganMs + Number(MINUTES) * 60_000;
const stories: (readonly [name: string, steps: readonly Step[]])[] =
  STEPS === ''
    ? Array.from({ length: Number(SEEDS) }, (_, index) => Number(SEED) + index).map((seed) => [
        `SEED=${seed}`,
        storyOf(kind, seed),
      ])
    : STEPS.split('|').map((steps) => ['STEPS', steps.trim().split(/\s*;\s*/)]);
const counts = { passed: 0, failed: 0, turns: 0, compared: 0 };
const kinds = new Set<string>();
const warnings: ReturnType<typeof warningsOf> = [];

// Ctrl-C ends the run after the present story, so that no daemon is left.
process.on('SIGINT', () => (endMs = 0));
await using opened = new AsyncDisposableStack();
const command =
  RELEASE === ''
    ? undefined
    : execFileSync(join(home, 'scripts/build-release.sh'), [RELEASE], { encoding: 'utf8' }).trim();
const flotilla = await flotillaStage(opened, kind, command);
let docker: Promise<Stage> | undefined;
for (const [name, steps] of stories) if (performance.now() < endMs) await check(name, steps);
for (const [code, all] of Map.groupBy(warnings, (one) => one.code))
  console.log(`${all.length} × ${code} where Docker doesn't warn, such as: ${all[0].line}`);
const minutes = ((performance.now() - beganMs) / 60_000).toFixed(1);
console.log(
  `${counts.turns} steps judged in ${minutes} minutes, ${counts.compared} of them compared with Docker; ${kinds.size} kinds of findings`,
);
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 ? 0 : 1;

function referenceOf(steps: readonly Step[]): Promise<Reference> {
  return recorded([kind, steps], async () =>
    playOnDocker(await (docker ??= dockerStage(opened, kind)), kind, steps),
  );
}

async function play(steps: readonly Step[]): Promise<Verdict> {
  return judge(flotilla, steps, await referenceOf(steps));
}

async function check(name: string, steps: readonly Step[]): Promise<void> {
  const { failures, turns, compared } = await play(steps);
  counts[failures.length === 0 ? 'passed' : 'failed'] += 1;
  counts.turns += turns.length;
  counts.compared += compared;
  warnings.push(...warningsOf(turns));
  if (STEPS !== '') console.log(transcriptOf(turns));
  console.log(`${failures.length === 0 ? 'passed' : 'FAILED'} ${name}`);
  if (KEEP !== '' && failures.length === 0) {
    const story = { kind, steps, reference: await referenceOf(steps) };
    writeFileSync(join(import.meta.dirname, 'kept', `${KEEP}.json`), `${JSON.stringify(story)}\n`);
  }
  for (const ofTurn of Map.groupBy(failures, (one) => one.turn).values()) {
    const isNew = !kinds.has(kindOf(ofTurn[0]));
    for (const one of ofTurn) kinds.add(kindOf(one));
    console.log(failureText(isNew && MINIMIZE !== '0' ? await shortened(ofTurn) : ofTurn));
  }
}

async function shortened(failures: readonly Failure[]): Promise<readonly Failure[]> {
  const [first] = failures;
  let shortest = failures;
  await shorten(stepsUpTo(first.turn), async (steps) => {
    if (performance.now() > endMs) return false;
    const atEnd = (await play(steps)).failures.filter(
      ({ turn }) => turn.earlier.length === steps.length - 1,
    );
    const isSame = atEnd.some((one) => one.aspect === first.aspect && one.service === first.service);
    if (isSame) shortest = atEnd;
    return isSame;
  });
  return shortest;
}
