import { join } from 'node:path';
import { eventually } from '../e2e/product/world.ts';
import { installDocker } from '../lab/docker.ts';
import { importDocker, inside, slow, writeFiles } from '../lab/import/site.ts';
import { openLab } from '../lab/lab.ts';
import { type Bench, line, median, mirror, timed } from './harness.ts';

// The service notes the time twenty times a second, and changes one of its files each time. It is down for the
// longest gap.
const compose = `services:
  db:
    image: busybox
    init: true
    restart: always
    working_dir: /data
    command: [sh, -c, 'while sleep 0.05; do cut -d " " -f 1 /proc/uptime >>times; echo >>x$$((RANDOM % 9000 + 1000)); done']
    volumes: ["data:/data"]
volumes: {data: {}}
`;

type Engine = Parameters<typeof inside>[0];

async function secondsDown(from: Engine, to: Engine, change: () => Promise<unknown>): Promise<number> {
  await inside(from, 'app-db', ': >times; until [ -s times ]; do sleep 0.1; done');
  await change();
  const times = async (): Promise<number[]> =>
    (await inside(to, 'app-db', 'cat times')).split('\n').map(Number);
  const { length } = await times();
  const all = await eventually(times, (now) => now.length > length);
  return Math.max(...all.slice(1).map((time, index) => time - all[index]!));
}

export const benches: readonly Bench[] = [
  {
    name: 'import',
    needsRoot: true,
    run: async ({ runs }) => {
      await timed([join(import.meta.dirname, '../../scripts/need.sh'), 'rsync=rsync']);
      const lab = await openLab({ nodes: 1, mirror });
      try {
        const machine = lab.machines[0]!;
        const docker = await installDocker(machine);
        const site = { lab, machine, docker };
        const cwd = writeFiles(site, 'app', { 'compose.yaml': compose });
        const data = `${machine.dir}/docker/data/volumes/app_data/_data`;
        await docker.ok(['compose', 'up', '-d'], { cwd });
        machine.shell(
          `cd ${data}; head -c 1000000000 /dev/urandom | split -d -a 4 -b 100000; sync -f .`,
        );
        const rounds = [];
        for (let run = 0; run < Math.min(runs, 3); run += 1) {
          rounds.push({
            restart: await secondsDown(docker, docker, () => docker.ok(['compose', 'restart'], { cwd })),
            move: await secondsDown(docker, machine, () => importDocker(site, 'app')),
            undo: await secondsDown(machine, docker, () => importDocker(site, '--undo app')),
          });
          await machine.ok(['volume', 'rm', 'app_data'], slow);
          machine.shell(`rm -r ${data}.replaced-*; sync -f ${data}`);
        }
        return [
          line({
            name: 'import: 1 GB in 10,000 files, down for longer than in a restart',
            unit: 's',
            ours: median(rounds.map((one) => one.move - one.restart)),
            bar: '<= 5',
          }),
          line({
            name: 'import: the same for --undo',
            unit: 's',
            ours: median(rounds.map((one) => one.undo - one.restart)),
          }),
          line({
            name: 'import: down in `docker compose restart`',
            unit: 's',
            ours: median(rounds.map((one) => one.restart)),
          }),
        ];
      } finally {
        await lab.close();
      }
    },
  },
];
