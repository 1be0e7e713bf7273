// `make lab-mounts`: judges whether a compose file means what it means on one machine. Each seed gives a layout of
// mounts, which is deployed in each way and taken through story.ts. VERBOSE=1 shows what the commands print.
// In: a registry on this host's loopback, and these options. An empty one has its default.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { home } from '../../e2e/product/world.ts';
import { openLab } from '../lab.ts';
import { flotilla } from '../machine.ts';
import { layoutOf, type Way, ways } from './layout.ts';
import { Site } from './site.ts';
import { Story, type Verdict } from './story.ts';

const option = { type: 'string', default: '' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seeds: option, seed: option, only: option, release: option },
});
const [mirror = ''] = positionals;
const first = Number(values.seed || 1);
const count = Number(values.seeds || 1);
if (!Number.isInteger(first) || !Number.isInteger(count) || count < 1)
  throw new Error('SEED and SEEDS must be whole numbers');
const chosen = ways.filter((way) => values.only === '' || values.only.split(',').includes(way));
if (chosen.length === 0) throw new Error(`ONLY must name some of: ${ways.join(', ')}`);
const program =
  values.release === ''
    ? flotilla
    : execFileSync(join(home, 'scripts/build-release.sh'), [values.release], {
        encoding: 'utf8',
      }).trim();

async function play(seed: number, way: Way): Promise<Verdict> {
  const lab = await openLab({ nodes: 4, mirror, program });
  try {
    return await new Story(new Site(lab, way, program), layoutOf(seed, way)).play();
  } catch (error) {
    return { faults: [error instanceof Error ? String(error.stack) : String(error)], excused: [] };
  } finally {
    await lab.close();
  }
}

let failed = 0;
for (let seed = first; seed < first + count; seed += 1)
  for (const way of chosen) {
    const { faults, excused } = await play(seed, way);
    if (faults.length > 0) failed += 1;
    console.log(`${faults.length > 0 ? 'FAILED' : 'ok'} SEED=${seed} ONLY=${way}`);
    for (const one of faults) console.log(`  fault: ${one}`);
    for (const one of excused) console.log(`  was told: ${one}`);
  }
console.log(`${count * chosen.length - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
