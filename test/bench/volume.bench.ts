import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { randomBytes, randomInt } from 'node:crypto';
import { join } from 'node:path';
import { eventually } from '../e2e/product/world.ts';
import { openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { startSwarm } from '../lab/start-swarm.ts';
import { type Bench, line, median, mirror, peakMb, program, secondsOf, timed } from './harness.ts';
import { daemonPid } from './scale/large-cluster.ts';
import { memoryLine } from './transfer-memory.ts';

// A volume of 1 GB moves between two workers, through their manager. The service notes the time ten times a second;
// it is away for the longest gap.
const [fileCount, fileBytes, pageBytes] = [64, 16 * 1024 * 1024, 8192];

const stack = `
services:
  db:
    image: busybox
    init: true
    restart: always
    command:
      - sh
      - -c
      - trap stop=1 TERM; until [ "$$stop" ] && [ -e /data/changed ]; do cut -d " " -f 1 /proc/uptime >>/data/times; sleep 0.1; done
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.role==worker]}}
volumes: {data: {}}
`;

const dataOn = ({ dir }: Machine): string => join(dir, 'root/engine/volumes/app_data/_data');

const collectionsOn = ({ dir }: Machine): string => join(dir, 'collections');

async function startDaemon(machine: Machine): Promise<void> {
  const env = {
    NODE_OPTIONS: `--require ${join(import.meta.dirname, 'count-collections.cjs')}`,
    COLLECTIONS_FILE: collectionsOn(machine),
  };
  await machine.ok(['info'], { env });
}

/** Lets root of the other machine log in. Returns the command with which rsync does that. */
function startSshd(machine: Machine): string {
  const key = join(machine.dir, 'key');
  machine.shell(`ssh-keygen -q -N '' -t ed25519 -f ${key}; mkdir -p /run/sshd
    /usr/sbin/sshd -f /dev/null -h ${key} -o AuthorizedKeysFile=${key}.pub -o StrictModes=no -o PidFile=none`);
  return `ssh -F none -i ${key} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR`;
}

/** Copies the volume with `rsync -a` over ssh, and writes it to disk there. */
async function plainRsync(from: Machine, to: Machine, ssh: string): Promise<number> {
  const dir = join(to.dir, 'plain');
  const seconds = await secondsOf(async () => {
    from.shell(`rsync -a -e '${ssh}' ${dataOn(from)}/ ${to.address}:${dir}/`);
    to.shell(`sync -f ${dir}`);
  });
  to.shell(`rm -r ${dir}; sync -f ${to.dir}`);
  return seconds;
}

/** 1 % of the pages, all over the files, as a database would. */
function change(dir: string): void {
  const pages = fileBytes / pageBytes;
  for (let file = 0; file < fileCount; file += 1) {
    const fd = openSync(join(dir, `${file}`), 'r+');
    for (let count = 0; count < pages / 100; count += 1)
      writeSync(fd, randomBytes(pageBytes), 0, pageBytes, randomInt(pages) * pageBytes);
    closeSync(fd);
  }
  writeFileSync(join(dir, 'changed'), '');
}

/** The pages change between SIGTERM and the service's exit, so all of them are copied during the pause. */
async function move(
  manager: Machine,
  from: Machine,
  to: Machine,
): Promise<{ awayS: number; totalS: number; collections: number }> {
  from.shell(`cd ${dataOn(from)}; rm -f changed; : >times`);
  for (const one of [manager, from, to]) writeFileSync(collectionsOn(one), '');
  const began = performance.now();
  const child = manager.start(['flotilla', 'volume', 'move', 'app_data', to.name]);
  let printed = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    if (!printed.includes('Stopping') && String(chunk).includes('Stopping')) change(dataOn(from));
    printed += String(chunk);
  });
  if ((await new Promise((resolve) => child.on('close', resolve))) !== 0) throw new Error(printed);
  const totalS = (performance.now() - began) / 1000;
  const collections = Math.max(
    ...[manager, from, to].map((one) => readFileSync(collectionsOn(one)).length),
  );
  const times = async (): Promise<number[]> =>
    readFileSync(join(dataOn(to), 'times'), 'utf8')
      .trim()
      .split('\n')
      .map(Number);
  const { length } = await times();
  const all = await eventually(times, (now) => now.length > length + 1);
  const copy = /flotilla volume rm (\S+)/.exec(printed)?.[1] ?? '';
  await eventually(
    () => from.ok(['volume', 'ls', '-q']),
    (names) => names.includes(copy),
  );
  from.shell(`diff -rq -x times ${dataOn(from).replace('app_data', copy)} ${dataOn(to)}`);
  await manager.ok(['volume', 'rm', copy]);
  return {
    awayS: Math.max(...all.slice(1).map((time, index) => time - (all[index] ?? time))),
    totalS,
    collections,
  };
}

export const benches: readonly Bench[] = [
  {
    name: 'volume/move',
    needsRoot: true,
    run: async ({ runs }) => {
      await timed([
        join(import.meta.dirname, '../../scripts/need.sh'),
        'rsync=rsync',
        'ssh=openssh-client',
        '/usr/sbin/sshd=openssh-server',
      ]);
      const lab = await openLab({ nodes: 3, mirror, program });
      try {
        const [manager, ...workers] = lab.machines as [Machine, Machine, Machine];
        for (const one of lab.machines) await startDaemon(one);
        await startSwarm(lab.machines);
        await manager.ok(['stack', 'deploy', '--detach=false', '-c', '-', 'app'], { input: stack });
        if ((await workers[0].ok(['volume', 'ls', '-q'])) === '') workers.reverse();
        workers[0].shell(
          `cd ${dataOn(workers[0])}; for n in $(seq 0 ${fileCount - 1}); do head -c ${fileBytes} /dev/urandom >$n; done; sync -f .`,
        );
        const moves = [];
        const sshTo = new Map(workers.map((one) => [one, startSshd(one)]));
        const plainS = [];
        for (let run = 0; run < runs / 2; run += 1, workers.reverse()) {
          plainS.push(await plainRsync(...workers, sshTo.get(workers[1]) ?? ''));
          moves.push(await move(manager, ...workers));
        }
        return [
          line({
            name: 'volume/move: 1 GB, 1 % changed, service away',
            unit: 's',
            ours: median(moves.map((one) => one.awayS)),
            bar: '<= 8',
            goal: '<= 5',
          }),
          line({
            name: 'volume/move: the whole command',
            unit: 's',
            ours: median(moves.map((one) => one.totalS)),
            peer: median(plainS),
            peerName: 'rsync over ssh',
            bar: '<= 2.5',
          }),
          line({
            name: 'volume/move: full collections of a daemon',
            unit: 'collections',
            ours: median(moves.map((one) => one.collections)),
            bar: '<= 9',
          }),
          memoryLine(
            'volume/move',
            lab.machines.map((one) => peakMb(daemonPid(one))),
          ),
        ];
      } finally {
        await lab.close();
      }
    },
  },
];
