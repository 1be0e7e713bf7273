// `make lab-mounts`: judges with real containers whether a compose file means what it means on one machine.
// In: a registry on this host's loopback, and the options of judge.ts.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { home } from '../../e2e/product/world.ts';
import { judgeAll, readOptions } from './judge.ts';
import { LabMachines } from './lab-machines.ts';

const { values, positionals } = readOptions();
const program =
  values.release === ''
    ? undefined
    : execFileSync(join(home, 'scripts/build-release.sh'), [values.release], {
        encoding: 'utf8',
      }).trim();

await judgeAll((way) => LabMachines.open(way, positionals[0] ?? null, program));
