import { needDebian } from '../e2e/programs.ts';
import { eventually } from '../e2e/product/world.ts';
import { type Lab, openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { nextCopy, standbyOf, untilStatus } from '../lab/standby-lab.ts';
import { startSwarm } from '../lab/start-swarm.ts';
import { runProcess } from '../run-process.ts';
import { type Bench, type BenchContext, type BenchLine, line, median, mirror } from './harness.ts';

// PostgreSQL with 500 MB and 100 transactions a second runs on a worker, and the manager has its standby copy.
// COPIES: how many copies are started and checked, on ext4 and XFS together; by default 20 for each of RUNS.
// With COPIES=0, only the times are measured.
// SCALE: pgbench's scale factor, for a quick trial; 34 is 500 MB.
const scale = Number(process.env['SCALE'] ?? 34);
const long = { timeoutMs: 600_000 };
const volume = 'bank_data';
const file = `
services:
  db:
    image: postgres:15
    command: [postgres, -c, checkpoint_timeout=30s, -c, max_wal_size=256MB]
    environment: {POSTGRES_HOST_AUTH_METHOD: trust, POSTGRES_INITDB_ARGS: --data-checksums}
    volumes: ["data:/var/lib/postgresql/data"]
  client:
    image: postgres:15
    init: true
    entrypoint: [sleep, infinity]
    environment: {PGHOST: db, PGUSER: postgres}
    deploy: {placement: {constraints: [node.role==manager]}}
volumes:
  data: {x-standby: {every: 5s, max_pause: 1m}}
`;

const load = 'exec >/dev/null 2>&1; pgbench -n -c 4 -R 100 -T 86400 & echo $! >/tmp/load';

/** Five times a second, the log gets the number of committed transactions, and a time by which they were. */
const log = `while echo 'select count(*), extract(epoch from clock_timestamp()) from pgbench_history;'; do sleep 0.2; done |
  psql -qAt >/tmp/committed &`;

const sums =
  'select count(*), coalesce(sum(delta), 0), (select sum(abalance) from pgbench_accounts), ' +
  '(select sum(tbalance) from pgbench_tellers), (select sum(bbalance) from pgbench_branches) from pgbench_history';

const inClient = (script: string): string[] => ['exec', 'bank-client-1', 'sh', '-c', script];

type FileSystem = 'ext4' | 'xfs';
type Bank = { readonly fileSystem: FileSystem; readonly manager: Machine; readonly worker: Machine };

/** Leaves the load running. */
async function openBank(fileSystem: FileSystem, labs: Lab[]): Promise<Bank> {
  const disk = fileSystem === 'xfs' ? { diskMb: 8_000, fileSystem } : {};
  const lab = await openLab({ nodes: 2, mirror, ...disk });
  labs.push(lab);
  const [manager, worker] = lab.machines as [Machine, Machine];
  // Without reflinks, a duplicate in memory keeps the disk free for the copies.
  const trials = `${manager.dir}/root/trials`;
  manager.shell(`mkdir ${trials}${fileSystem === 'xfs' ? '' : `; mount -t tmpfs trials ${trials}`}`);
  await startSwarm(lab.machines);
  const up = (...services: string[]) =>
    manager.ok(['compose', '-p', 'bank', '-f', '-', 'up', '-d', ...services], { ...long, input: file });
  await manager.ok(['node', 'update', '--availability', 'pause', manager.name]);
  await up('db');
  await manager.ok(['node', 'update', '--availability', 'active', manager.name]);
  await up();
  const fill = `until pg_isready -q; do sleep 0.1; done; pgbench -i -q -I dtGvp -s ${scale} && psql -c checkpoint`;
  await manager.ok(inClient(`${fill} || exit; ${load}; ${log}`), long);
  return { fileSystem, manager, worker };
}

async function timePause(
  { fileSystem, manager }: Bank,
  { runs, note }: BenchContext,
): Promise<BenchLine> {
  let { timeMs } = await nextCopy(manager, volume, long.timeoutMs);
  const pauses: number[] = [];
  for (let generation = await nextGeneration(manager, ''); pauses.length < runs;) {
    generation = await nextGeneration(manager, generation);
    const copy = await standbyOf(manager, volume);
    if (copy.timeMs > timeMs) pauses.push(copy.pauseMs / 1000);
    ({ timeMs } = copy);
  }
  note(`pauses on ${fileSystem} in s: ${pauses.join(' ')}`);
  const [kind, bar] = fileSystem === 'xfs' ? ['with reflinks (XFS)', '<= 0.25'] : ['on ext4', '<= 2'];
  return line({ name: `standby: pause ${kind}`, unit: 's', ours: median(pauses), bar });
}

function generationsOn(manager: Machine): string[] {
  return manager.shell(`echo ${manager.dir}/root/engine/volumes/_standby/*/*[0-9]`).trim().split(' ');
}

/** The directory of another copy, once it is the only one. Asking the daemon would take processor time from the pause. */
async function nextGeneration(manager: Machine, last: string): Promise<string> {
  const isNext = (all: string[]) => all.length === 1 && all[0] !== last;
  return (await eventually(() => generationsOn(manager), isNext, long.timeoutMs)).join();
}

/** Starts PostgreSQL on duplicates of successive copies, for as long as `take` asks. Returns the number of good ones. */
async function checkCopies(bank: Bank, take: () => boolean, { note }: BenchContext): Promise<number> {
  const { manager, fileSystem } = bank;
  let [good, generation] = [0, ''];
  while (take()) {
    let timeMs: number;
    do {
      generation = await nextGeneration(manager, generation);
      manager.shell(
        `cd ${manager.dir}/root; rm -rf pinned; cp -al ${generation}/${volume} pinned || true`,
      );
      ({ timeMs } = await standbyOf(manager, volume));
      // Otherwise, the time may be that of a later copy.
    } while (generationsOn(manager).join() !== generation);
    const fault = await faultOfPinned(manager, timeMs);
    if (fault === null) good += 1;
    else note(`the copy of ${new Date(timeMs).toISOString()} on ${fileSystem}: ${fault}`);
    if (fault === null && good % 5 === 0) note(`${good} good copies on ${fileSystem}`);
  }
  return good;
}

/** null if the copy starts, has correct sums, and has every transaction from before its time. */
async function faultOfPinned(manager: Machine, timeMs: number): Promise<string | null> {
  const root = `${manager.dir}/root`;
  const duplicate = `cd ${root}; rm -rf trials/d; cp -a --reflink=auto pinned trials/d`;
  await runProcess(() => manager.start(['sh', '-ec', duplicate]), long);
  const before = `awk -F '|' '$2 < ${timeMs / 1000} { n = $1 } END { print n }' /tmp/committed`;
  const least = Number(await manager.ok(inClient(before)));
  const script = `rm -f /d/postmaster.pid; pg_ctl -D /d -o '-k /tmp -F' -t 300 -w start >&2 &&
    psql -h /tmp -Atc '${sums}'`;
  const flags = ['--rm', '-u', 'postgres', '--network', 'none', '-v', `${root}/trials/d:/d`];
  const ran = await manager.run(
    ['run', ...flags, '--entrypoint', 'sh', 'postgres:15', '-c', script],
    long,
  );
  const [count = 0, ...all] = ran.stdout.trim().split('|').map(Number);
  const isGood =
    ran.code === 0 && least > 0 && count >= least && all.length === 4 && new Set(all).size === 1;
  return isGood ? null : `at least ${least} transactions: ${ran.stdout} ${ran.stderr}`;
}

async function timePromotion({ manager, worker }: Bank): Promise<BenchLine> {
  // The copy has to be one that was made under load.
  await nextCopy(manager, volume, long.timeoutMs);
  await worker.powerOff();
  await untilStatus(manager, worker, 'Down');
  const beganMs = performance.now();
  await manager.ok(['volume', 'promote', '--yes', volume], long);
  await manager.ok(inClient('until PGCONNECT_TIMEOUT=2 psql -c "select 1"; do sleep 0.05; done'), long);
  const ours = (performance.now() - beganMs) / 1000;
  return line({
    name: 'standby: from promote until a query is answered',
    unit: 's',
    ours,
    bar: '<= 10',
  });
}

/** Times are measured while the other cluster is idle. Both clusters then make the copies that are checked. */
async function measure(context: BenchContext): Promise<BenchLine[]> {
  await needDebian('rsync=rsync', 'mkfs.xfs=xfsprogs');
  const labs: Lab[] = [];
  try {
    const ext4 = await openBank('ext4', labs);
    const pauses = [await timePause(ext4, context)];
    await ext4.manager.ok(inClient('kill "$(cat /tmp/load)"; psql -c checkpoint'), long);
    const xfs = await openBank('xfs', labs);
    pauses.push(await timePause(xfs, context));
    await ext4.manager.ok(inClient(load));
    const copies = Number(process.env['COPIES'] ?? 20 * context.runs);
    let left = copies;
    const good = await Promise.all(
      [ext4, xfs].map((bank) => checkCopies(bank, () => (left -= 1) >= 0, context)),
    );
    await labs.pop()?.close();
    const ours = good.reduce((sum, one) => sum + one, 0);
    const times = [...pauses, await timePromotion(ext4)];
    if (copies === 0) return times;
    return [
      ...times,
      line({ name: `standby: good copies of ${copies}`, unit: 'copies', ours, bar: `>= ${copies}` }),
    ];
  } finally {
    for (const lab of labs) await lab.close();
  }
}

export const benches: readonly Bench[] = [{ name: 'standby', needsRoot: true, run: measure }];
