// `make sim-mounts`: plays the stories of test/lab/mounts on simulated machines whose disks are real directories.
import { useStandIns } from '../stand-ins.ts';

const onDisks = import.meta.resolve('./disks.ts');
const ofPush = import.meta.resolve('./checkouts.ts');
const ofBackups = import.meta.resolve('./backups.ts');
const ofSteps = import.meta.resolve('./step-files.ts');

await useStandIns([
  [/\/ingress\/actions\.ts \.\/own-proxy\.ts$/, import.meta.resolve('./proxy.ts')],
  [
    /\/src\/actions\/\S+ \S+\/(programs\/restic|still-copies|generations|volume\/path-volumes)\.ts$/,
    ofBackups,
  ],
  [/\/src\/actions\/standby\/\S+ \S+\/rsync\.ts$/, ofBackups],
  [
    /\/src\/actions\/\S+\/(\w+-steps|survey|system-paths|former-owners)\.ts \S+\/os\/(\S*files|exchange|programs\/rsync)\.ts$/,
    ofSteps,
  ],
  [/\/volume\/places\/\S+ \S+\/os\/(\S*files|exchange|programs\/rsync)\.ts$/, ofSteps],
  [/\/(project-steps|former-owners)\.ts$/, null],
  [/\/src\/(agent|actions)\/\S+ \S+\/(paths\/own-dir|receive-files|agent\/sent-files)\.ts$/, onDisks],
  [/\/volume\/places\/\S+ \S+\/paths\/own-dir\.ts$/, onDisks],
  [/\/src\/(agent|actions)\/project-files\S+ \S+\/packed-files\.ts$/, onDisks],
  [/\/src\/actions\/git\/\S+ \S+\/(remote|source-process)\.ts$/, ofPush],
  [/\/src\/(agent\/project-files|deploy\/\S+)\.ts /, null],
  [/\/receive-files\.ts \S+\/sync-files\.ts$/, null],
  [/\/path-entries\.ts$/, null],
]);
const { judgeAll } = await import('../../lab/mounts/judge.ts');
const { SimulatedMachines } = await import('./simulated-machines.ts');

await judgeAll((layout, seed) => SimulatedMachines.open(layout, seed));
