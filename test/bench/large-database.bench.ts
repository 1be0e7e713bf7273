import { setTimeout as sleep } from 'node:timers/promises';
import { needDebian } from '../e2e/programs.ts';
import { openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { standbyOf } from '../lab/standby-lab.ts';
import { startSwarm } from '../lab/start-swarm.ts';
import { type Bench, type BenchContext, type BenchLine, line, median, mirror } from './harness.ts';

// PostgreSQL gets 100 transactions a second from pgbench, while Flotilla makes standby copies and backups. Both have
// their default settings. SCALE: pgbench's scale factor; 340 is 5 GB.
const scale = Number(process.env['SCALE'] ?? 340);
const long = { timeoutMs: 1_800_000 };

const fileWith = (keys: string): string => `
services:
  db:
    image: postgres:15
    environment: {POSTGRES_HOST_AUTH_METHOD: trust}
    healthcheck: {test: pg_isready -h 127.0.0.1}
    volumes: ["data:/var/lib/postgresql/data"]
  client:
    image: postgres:15
    init: true
    entrypoint: [sleep, infinity]
    tmpfs: [/var/lib/postgresql/data]
    environment: {PGHOST: db, PGUSER: postgres}
volumes:
  data: {${keys}}
`;

/** pgbench ends with its server, so a backup that stops the server must not end the load. */
const load = 'exec >/dev/null 2>&1; while sleep 0.1; do pgbench -n -c 4 -R 100 -T 86400; done &';

const inClient = (machine: Machine, script: string): Promise<string> =>
  machine.ok(['exec', 'bank-client-1', 'sh', '-c', script], long);
const deploy = (machine: Machine, keys: string): Promise<string> =>
  machine.ok(['compose', '-p', 'bank', '-f', '-', 'up', '-d'], { ...long, input: fileWith(keys) });
const seconds = (name: string, ours: number): BenchLine =>
  line({ name: `large-database: ${name}`, unit: 's', ours });

/** The longest time between two transactions since then, in seconds. */
async function longestGap(machine: Machine, sinceMs: number): Promise<number> {
  await inClient(machine, 'until pg_isready -q; do sleep 0.1; done; sleep 1');
  const gaps = `select mtime - lag(mtime) over (order by mtime) as gap from pgbench_history
    where mtime > to_timestamp(${sinceMs / 1000 - 1})`;
  return Number(
    await inClient(machine, `psql -Atc 'select extract(epoch from max(gap)) from (${gaps}) as gaps'`),
  );
}

async function timeBackup(machine: Machine, kind: string, { note }: BenchContext): Promise<BenchLine[]> {
  const env = { RESTIC_REPOSITORY: `${machine.dir}/repository`, RESTIC_PASSWORD: 'password' };
  const beganMs = Date.now();
  const { code, stderr } = await machine.run(['compose', '-p', 'bank', 'backup', '--init'], {
    ...long,
    env,
  });
  if (code !== 0) throw new Error(stderr);
  const time = seconds(`backup of ${kind}`, (Date.now() - beganMs) / 1000);
  const gap = seconds(
    `longest wait of a write during the backup of ${kind}`,
    await longestGap(machine, beganMs),
  );
  note(
    `${kind}: ${time.ours} s, with a wait of ${gap.ours} s. ${stderr.match(/^warning.*/gm)?.join(' ') ?? ''}`,
  );
  return [time, gap];
}

/** Waits for some copies. After the first one that needs too long a pause, any pause is allowed. */
async function timeCopies(machine: Machine, { runs, note }: BenchContext): Promise<BenchLine[]> {
  await deploy(machine, 'x-standby: {}');
  const copies: { timeMs: number; pauseMs: number; arrivedMs: number }[] = [];
  const endMs = Date.now() + long.timeoutMs;
  let isDefault = true;
  while (copies.length <= runs) {
    if (Date.now() > endMs) throw new Error(`only ${copies.length} copies have arrived`);
    await sleep(3_000);
    const { timeMs, pauseMs, failure } = await standbyOf(machine, 'bank_data');
    if (timeMs > (copies.at(-1)?.timeMs ?? 0)) {
      copies.push({ timeMs, pauseMs, arrivedMs: Date.now() });
      note(`a copy with a pause of ${pauseMs} ms has arrived after ${Date.now() - timeMs} ms`);
    }
    if (failure && isDefault) {
      note(`with the defaults: ${failure}`);
      isDefault = false;
      await deploy(machine, 'x-standby: {max_pause: 1m}');
    }
  }
  const ages = copies.slice(1).map((one, index) => (one.arrivedMs - copies[index].timeMs) / 1000);
  return [
    seconds(
      `pause for a standby copy${isDefault ? '' : ', with max_pause: 1m'}`,
      median(copies.map((one) => one.pauseMs / 1000)),
    ),
    seconds('age of a standby copy when the next one arrives', median(ages)),
  ];
}

async function measure(context: BenchContext): Promise<BenchLine[]> {
  await needDebian('rsync=rsync', 'restic=restic');
  const lab = await openLab({ nodes: 2, mirror });
  try {
    const [machine] = lab.machines;
    await deploy(machine, '');
    const fill = `until pg_isready -q; do sleep 0.1; done; pgbench -i -q -I dtGvp -s ${scale} && psql -c checkpoint`;
    await inClient(machine, `${fill} || exit; ${load}`);
    const files = await timeBackup(machine, 'the files', context);
    await deploy(machine, 'x-backup: postgres');
    const dump = await timeBackup(machine, 'a dump', context);
    await startSwarm(lab.machines);
    return [...files, ...dump, ...(await timeCopies(machine, context))];
  } finally {
    await lab.close();
  }
}

export const benches: readonly Bench[] = [{ name: 'large-database', needsRoot: true, run: measure }];
