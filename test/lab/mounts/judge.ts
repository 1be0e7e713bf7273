import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Layout, layoutOf, ways, waysOf } from './layout.ts';
import type { Machines } from './machines.ts';
import { stepNames, unfold } from './plot.ts';
import { publicLayoutOf } from './public-layout.ts';
import { Fault, Story } from './story.ts';

/** `log`: the steps, of which the last one has the fault. */
export type Verdict = { readonly log: readonly string[]; readonly fault: string | null };

/** The options of `make lab-mounts` and `make sim-mounts`. An empty one has its default. */
export function readOptions() {
  const option = { type: 'string', default: '' } as const;
  return parseArgs({
    allowPositionals: true,
    options: {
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
  const first = Number(values.seed || 1);
  const count = Number(values.seeds || 1);
  if (!Number.isInteger(first) || !Number.isInteger(count) || count < 1)
    throw new Error('SEED and SEEDS must be whole numbers');
  const [only, steps] = [listed('ONLY', values.only, ways), listed('STEPS', values.steps, stepNames)];
  const results: boolean[] = [];
  const judge = async (title: string, seed: number, layout: Layout): Promise<void> => {
    const { log, fault } = await play(await open(layout, seed), { seed, layout, steps });
    results.push(fault === null);
    console.log(`${fault === null ? 'ok' : 'FAILED'} ${title}: ${log.join('; ')}`);
    if (fault !== null) console.log(fault.replaceAll(/^/gm, '    '));
  };
  for (let seed = first; seed < first + count; seed += 1) {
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
  const failed = results.filter((isOk) => !isOk).length;
  console.log(`${results.length - failed} passed, ${failed} failed`);
  process.exit(failed === 0 ? 0 : 1);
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
