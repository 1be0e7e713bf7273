// `make lab-mounts`: judges with real containers whether what runs follows from the code, the settings and the data.
// In: a registry on this host's loopback, and the options of judge.ts.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { home } from '../../e2e/product/world.ts';
import { judgeAll, judgeTeams, readOptions } from './judge.ts';
import { LabMachines } from './lab-machines.ts';
import { LabServers } from './team/lab-servers.ts';

const { values, positionals } = readOptions();
if (values.release !== '' && values.from !== '') throw new Error('give either RELEASE or FROM');
const outputOf = (program: string, arg: string): string =>
  execFileSync(program, [arg], { encoding: 'utf8' }).trim();
const commit = values.release || values.from;
const release =
  commit === ''
    ? undefined
    : {
        program: outputOf(join(home, 'scripts/build-release.sh'), commit),
        isUpgraded: values.from !== '',
      };
const from = release?.isUpgraded
  ? /\d+\.\d+\.\d+/.exec(outputOf(release.program, '--version'))[0]
  : undefined;

const diskMb = values.stories === 'mishaps' ? 1_000 : undefined;
if (['team', 'mishaps', 'returns'].includes(values.stories))
  await judgeTeams(() => LabServers.open(positionals[0] ?? null, release?.program, diskMb));
else await judgeAll((layout) => LabMachines.open(layout, positionals[0] ?? null, release), from);
