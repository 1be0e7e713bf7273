// `make sim-mounts`: plays the stories of test/lab/mounts on simulated machines whose disks are real directories.
import { useStandIns } from '../stand-ins.ts';

const onDisks = import.meta.resolve('./disks.ts');
const ofPush = import.meta.resolve('./checkouts.ts');

await useStandIns([
  [/\/src\/(agent|actions)\/\S+ \S+\/(paths\/own-dir|receive-files)\.ts$/, onDisks],
  [/\/src\/agent\/project-files\.ts \S+\/packed-files\.ts$/, onDisks],
  [/\/src\/actions\/git\/\S+ \S+\/(remote|source-process)\.ts$/, ofPush],
  [/\/src\/(agent\/project-files|deploy\/\S+)\.ts /, null],
  [/\/receive-files\.ts \S+\/sync-files\.ts$/, null],
  [/\/path-entries\.ts$/, null],
]);
const { judgeAll } = await import('../../lab/mounts/judge.ts');
const { SimulatedMachines } = await import('./simulated-machines.ts');

await judgeAll((way, seed) => SimulatedMachines.open(way, seed));
