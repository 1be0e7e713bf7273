import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Layout, layoutOf, type Way, ways } from './layout.ts';
import { publicLayoutOf } from './public-layout.ts';
import { type Machines, Site } from './site.ts';
import { Story, type Verdict } from './story.ts';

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
    },
  });
}

export async function play(
  machines: Machines,
  {
    way,
    layout,
    steps,
  }: { readonly way: Way; readonly layout: Layout; readonly steps?: readonly string[] },
): Promise<Verdict> {
  try {
    return await new Story(new Site(machines, way), layout).play(steps);
  } catch (error) {
    return { faults: [error instanceof Error ? String(error.stack) : String(error)], warnings: [] };
  } finally {
    await machines.close();
  }
}

/** Plays each seed in one of the ways, or each project in a directory in all. The last line is `N passed, N failed`. */
export async function judgeAll(open: (way: Way, seed: number) => Promise<Machines>): Promise<never> {
  const { values } = readOptions();
  const first = Number(values.seed || 1);
  const count = Number(values.seeds || 1);
  if (!Number.isInteger(first) || !Number.isInteger(count) || count < 1)
    throw new Error('SEED and SEEDS must be whole numbers');
  const named = ways.filter((way) => values.only.split(',').includes(way));
  if (values.only !== '' && named.length === 0)
    throw new Error(`ONLY must name some of: ${ways.join(', ')}`);
  const steps = values.steps === '' ? undefined : values.steps.split(',');
  const results: boolean[] = [];
  const judge = async (title: string, seed: number, way: Way, layout: Layout): Promise<void> => {
    const { faults, warnings } = await play(await open(way, seed), { way, layout, steps });
    results.push(faults.length === 0);
    console.log(`${faults.length > 0 ? 'FAILED' : 'ok'} ${title} ONLY=${way}`);
    for (const one of faults) console.log(`  fault: ${one}`);
    for (const one of layout.publicDir === undefined ? [] : warnings)
      console.log(`  warned: ${one.trim()}`);
  };
  for (let seed = first; seed < first + count; seed += 1) {
    const inTurn = values.files === '' ? [ways[seed % ways.length]] : ways;
    const chosen = named.length > 0 ? named : inTurn;
    if (values.files === '')
      for (const way of chosen) await judge(`SEED=${seed}`, seed, way, layoutOf(seed, way));
    else
      for (const name of readdirSync(values.files)) {
        const layout = await publicLayoutOf(join(values.files, name), seed % 2 === 1);
        // Nobody types the files of such a project into the editor.
        for (const way of chosen)
          if (way !== 'editor') await judge(`${name} SEED=${seed}`, seed, way, layout);
      }
  }
  const failed = results.filter((isOk) => !isOk).length;
  console.log(`${results.length - failed} passed, ${failed} failed`);
  process.exit(failed === 0 ? 0 : 1);
}
