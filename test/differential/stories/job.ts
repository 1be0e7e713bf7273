import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { recorded } from '../records.ts';
import type { Step } from '../steps.ts';
import type { Kind } from './edits.ts';
import { type Failure, judge, kindOf, type Verdict } from './judge.ts';
import { type Cost, measured } from './load.ts';
import { playOnDocker, type Reference } from './reference.ts';
import { failureText, stepsUpTo, transcriptOf, warningsOf } from './report.ts';
import { shorten } from './shorten.ts';
import { dockerStage, flotillaStage, type Stage } from './stages.ts';

// A job has its own namespaces and engines. It answers each line with an order by a line with a summary.

export type Order = {
  readonly name: string;
  readonly steps: readonly Step[];
  /** Findings of these kinds have been shortened before. */
  readonly knownKinds: readonly string[];
  readonly endMs: number;
};

export type Summary = {
  readonly hasPassed: boolean;
  readonly text: string;
  readonly kinds: readonly string[];
  readonly warnings: ReturnType<typeof warningsOf>;
  readonly turns: number;
  readonly compared: number;
  /** Docker has none if its results were recorded. */
  readonly costs: Partial<Record<'Docker' | 'Flotilla', Cost>>;
};

const { MINIMIZE = '1', STEPS = '', KEEP = '' } = process.env;
const [kind, command] = process.argv.slice(2) as [Kind, string | undefined];
await using opened = new AsyncDisposableStack();
const flotilla = await flotillaStage(opened, kind, command);
let docker: Stage | undefined;
for await (const line of createInterface(process.stdin))
  console.log(JSON.stringify(await check(JSON.parse(line))));

async function play(
  steps: readonly Step[],
): Promise<Verdict & Pick<Summary, 'costs'> & { readonly reference: Reference }> {
  const costs: Summary['costs'] = {};
  const reference = await recorded([kind, steps], async () => {
    const stage = (docker ??= await dockerStage(opened, kind));
    const { result, cost } = await measured(() => playOnDocker(stage, kind, steps));
    costs.Docker = cost;
    return result;
  });
  const { result, cost } = await measured(() => judge(flotilla, steps, reference));
  return { ...result, reference, costs: { ...costs, Flotilla: cost } };
}

async function check({ name, steps, knownKinds, endMs }: Order): Promise<Summary> {
  const { failures, turns, compared, costs, reference } = await play(steps);
  const hasPassed = failures.length === 0;
  const texts = [
    ...(STEPS === '' ? [] : [transcriptOf(turns)]),
    `${hasPassed ? 'passed' : 'FAILED'} ${name}`,
  ];
  if (KEEP !== '' && hasPassed) {
    const file = join(import.meta.dirname, 'kept', `${KEEP}.json`);
    writeFileSync(file, `${JSON.stringify({ kind, steps, reference })}\n`);
  }
  for (const ofTurn of Map.groupBy(failures, (one) => one.turn).values()) {
    const isToShorten = MINIMIZE !== '0' && !knownKinds.includes(kindOf(ofTurn[0]));
    texts.push(failureText(isToShorten ? await shortened(ofTurn, endMs) : ofTurn));
  }
  const counts = { turns: turns.length, compared, costs };
  return {
    hasPassed,
    text: texts.join('\n'),
    kinds: failures.map(kindOf),
    warnings: warningsOf(turns),
    ...counts,
  };
}

async function shortened(failures: readonly Failure[], endMs: number): Promise<readonly Failure[]> {
  const [first] = failures;
  let shortest = failures;
  await shorten(stepsUpTo(first.turn), async (steps) => {
    if (Date.now() > endMs) return false;
    const atEnd = (await play(steps)).failures.filter(
      ({ turn }) => turn.earlier.length === steps.length - 1,
    );
    const isSame = atEnd.some((one) => one.aspect === first.aspect && one.service === first.service);
    if (isSame) shortest = atEnd;
    return isSame;
  });
  return shortest;
}
