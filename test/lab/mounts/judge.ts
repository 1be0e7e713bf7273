import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Layout, layoutOf, ways, waysOf } from './layout.ts';
import type { Machines } from './machines.ts';
import { stepNames, unfold } from './plot.ts';
import { publicLayoutOf } from './public-layout.ts';
import { Fault, Story } from './story.ts';
import { kindOf, type OpenServers, playTeam, shorten } from './team/play.ts';
import { allTurns, mishapsOf, plotOf, returnsOf } from './team/plot.ts';
import { printTotals } from '../../totals.ts';

/** `log`: the steps, of which the last one has the fault. */
export type Verdict = { readonly log: readonly string[]; readonly fault: string | null };

const plots = { team: plotOf, mishaps: mishapsOf, returns: returnsOf };

/** The options of `make lab-mounts` and `make sim-mounts`. An empty one has its default. */
export function readOptions() {
  const option = { type: 'string', default: '' } as const;
  return parseArgs({
    allowPositionals: true,
    options: {
      stories: option,
      shorten: option,
      seeds: option,
      seed: option,
      only: option,
      steps: option,
      files: option,
      release: option,
      from: option,
    },
  });
}

export async function play(
  machines: Machines,
  {
    seed,
    layout,
    steps,
  }: { readonly seed: number; readonly layout: Layout; readonly steps?: readonly string[] },
): Promise<Verdict> {
  const story = new Story(machines, layout, seed);
  try {
    await unfold(story, steps);
    return { log: story.log, fault: null };
  } catch (error) {
    return {
      log: story.log,
      fault: error instanceof Fault ? error.message : String(error?.stack ?? error),
    };
  } finally {
    await machines.close();
  }
}

/**
 * Plays each seed with a layout of its own, or with each project in a directory. The last line is `N passed, N failed`.
 * `from`: the version of the release on which the stories begin.
 */
export async function judgeAll(
  open: (layout: Layout, seed: number) => Promise<Machines>,
  from?: string,
): Promise<never> {
  const { values } = readOptions();
  if (values.stories !== '') throw new Error('STORIES must be team, mishaps, returns, or empty');
  const [only, steps] = [listed('ONLY', values.only, ways), listed('STEPS', values.steps, stepNames)];
  const results: boolean[] = [];
  const judge = async (title: string, seed: number, layout: Layout): Promise<void> => {
    results.push(report(title, await play(await open(layout, seed), { seed, layout, steps })));
  };
  for (const seed of seedsOf(values)) {
    if (values.files === '') await judge(`SEED=${seed}`, seed, layoutOf(seed, { only, from }));
    for (const name of values.files === '' ? [] : readdirSync(values.files)) {
      const layout = await publicLayoutOf(
        join(values.files, name),
        waysOf(seed % 3 === 0, only),
        seed % 2 === 1,
      );
      await judge(`${name} SEED=${seed}`, seed, layout);
    }
  }
  return finish(results);
}

/** Plays the stories of teams, and then names a story for each kind of fault. */
export async function judgeTeams(open: OpenServers): Promise<never> {
  const { values } = readOptions();
  if (values.only + values.files + values.from !== '')
    throw new Error(`STORIES=${values.stories} takes none of ONLY, FILES and FROM`);
  const named = listed('STEPS', values.steps, allTurns);
  const verdicts: (Verdict & { readonly seed: number })[] = [];
  for (const seed of seedsOf(values)) {
    verdicts.push({
      seed,
      ...(await playTeam(open, seed, named ?? plots[values.stories](seed))),
    });
    report(`SEED=${seed}`, verdicts.at(-1));
  }
  for (const [kind, all] of Map.groupBy(verdicts, kindOf)) {
    if (kind === undefined) continue;
    const [{ seed, log }] = all.toSorted((a, b) => a.log.length - b.log.length);
    const taken = log.map((line) => allTurns.find((one) => line.startsWith(one)));
    const stillFails = async (fewer) => kindOf(await playTeam(open, seed, fewer)) === kind;
    const turns = values.shorten === '' ? taken : await shorten(taken, stillFails);
    console.log(`${all.length} × ${kind}: SEED=${seed} STEPS=${turns.join()}`);
  }
  return finish(verdicts.map((one) => one.fault === null));
}

function seedsOf({ seed, seeds }: Record<'seed' | 'seeds', string>): number[] {
  const [first, length] = [Number(seed || 1), Number(seeds || 1)];
  if (!Number.isInteger(first) || !Number.isInteger(length) || length < 1)
    throw new Error('SEED and SEEDS must be whole numbers');
  return Array.from({ length }, (_, index) => first + index);
}

/** Out: whether the story has passed. */
function report(title: string, { log, fault }: Verdict): boolean {
  console.log(`${fault === null ? 'ok' : 'FAILED'} ${title}: ${log.join('; ')}`);
  if (fault !== null) console.log(fault.replaceAll(/^/gm, '    '));
  return fault === null;
}

function finish(results: readonly boolean[]): never {
  const failed = results.filter((isOk) => !isOk).length;
  process.exit(printTotals(results.length - failed, failed));
}

function listed<Name extends string>(
  option: string,
  text: string,
  known: readonly Name[],
): Name[] | undefined {
  if (text === '') return undefined;
  const names = text.split(',').map((name) => known.find((one) => one === name));
  if (names.includes(undefined)) throw new Error(`${option} must name some of: ${known.join(', ')}`);
  return names;
}
