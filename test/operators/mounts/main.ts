// `make sim-mounts`: plays the stories of test/lab/mounts on simulated machines whose disks are real directories.
import { useStandIns } from '../stand-ins.ts';

const onDisks = import.meta.resolve('./disks.ts');
const ofPush = import.meta.resolve('./checkouts.ts');
const ofBackups = import.meta.resolve('./backups.ts');
const ofSteps = import.meta.resolve('./step-files.ts');

const ofTerminal = import.meta.resolve('./team/terminal.ts');
const ofTeams = [
  [/\/src\/cli\/\S+ \S+\/(output-fd|ssh-transport|remote-client)\.ts$/, ofTerminal],
  [/\/src\/cli\/daemon-client\.ts \S+\/http-client\.ts$/, ofTerminal],
  [/\/src\/actions\/\S+ \S+\/source-process\.ts$/, import.meta.resolve('./team/jails.ts')],
  [/\/src\/deploy\/\S+ \S+\/run-build\.ts$/, import.meta.resolve('./team/images.ts')],
  [/\/file-stream\.ts node:zlib$/, import.meta.resolve('../instant-zlib.ts')],
  [/\/src\/actions\/\S+ \S+\/tree-size\.ts$/, import.meta.resolve('./team/tree-size.ts')],
] as const;
const isOfTeams = process.argv.some((one) => /^--stories=(?:team|mishaps|returns)$/.test(one));

await useStandIns([
  ...(isOfTeams ? ofTeams : []),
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
const { judgeAll, judgeTeams } = await import('../../lab/mounts/judge.ts');
const { SimulatedMachines } = await import('./simulated-machines.ts');

if (isOfTeams) {
  const { SimulatedServers } = await import('./team/simulated-servers.ts');
  await judgeTeams((seed) => SimulatedServers.open(seed));
} else await judgeAll((layout, seed) => SimulatedMachines.open(layout, seed));
