import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { needDebian } from '../e2e/programs.ts';
import { ageRepository } from './aged-repository.ts';
import { cpuGroupOf, usedMsOf } from './cpu-group.ts';
import { type Bench, type BenchContext, type BenchLine, line, median } from './harness.ts';
import { startOurs } from './ours.ts';

// A schedule with `--every 5m` for 200 MB of PostgreSQL under pgbench, 1 GB of uploads and a built image of 100 MB.
// `backup run` starts the runs, so that nobody waits for the intervals.

const name = 'frequent-backups';
const [uploadCount, uploadBytes] = [5_000, 200_000];
const client = {
  image: 'postgres:15',
  init: true,
  tmpfs: ['/var/lib/postgresql/data'],
  environment: { PGHOST: 'db', PGUSER: 'postgres' },
  depends_on: { db: { condition: 'service_healthy' } },
};
const fileWith = (migration: string) => ({
  services: {
    db: {
      image: 'postgres:15',
      environment: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
      healthcheck: { test: 'pg_isready -h 127.0.0.1' },
      volumes: ['data:/var/lib/postgresql/data'],
    },
    migrate: { ...client, entrypoint: ['psql', '-c', migration] },
    web: {
      build: 'web',
      init: true,
      command: ['sh', '-c', 'httpd -h /uploads; while sleep 0.2; do date >/uploads/latest; done'],
      volumes: ['./uploads:/uploads'],
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    },
    client: { ...client, entrypoint: ['sleep', 'infinity'] },
    visitor: { image: 'busybox', init: true, command: ['sleep', '1d'] },
  },
  volumes: { data: { 'x-backup': 'postgres' } },
});
/** A read fails after a second behind a lock, and a download after five seconds. Writes also wait for each other. */
const requests = [
  ['client', 'pgbench -n -c 4 -R 100 -T 10'],
  ['client', 'PGOPTIONS="-c lock_timeout=1s" pgbench -n -S -R 20 -T 10'],
  ['visitor', 'timeout 5 wget -q -O /dev/null http://web/page'],
];
const untilDump = `until psql -Atc "select query from pg_stat_activity" | grep -q "^COPY"; do sleep 0.1; done`;

async function openShop(server: Awaited<ReturnType<typeof startOurs>>) {
  const dir = server.folder('shop');
  const flotilla = (text: string, ...more: string[]) =>
    server.command('shop', [...text.split(' '), ...more]);
  const shell = (service: string, script: string) => flotilla(`exec shop-${service}-1 sh -c`, script);
  const upload = (count: number) => {
    for (let left = count; left > 0; left -= 1)
      writeFileSync(join(dir, 'uploads', randomBytes(8).toString('hex')), randomBytes(uploadBytes));
  };
  const deploy = (migration: string) => {
    writeFileSync(join(dir, 'compose.yaml'), JSON.stringify(fileWith(migration)));
    return server.compose('shop', ['up', '-d']);
  };
  for (const one of ['web', 'uploads']) mkdirSync(join(dir, one), { recursive: true });
  writeFileSync(join(dir, 'web/Dockerfile'), 'FROM busybox\nCOPY code /code\n');
  writeFileSync(join(dir, 'web/code'), randomBytes(100_000_000));
  writeFileSync(join(dir, 'uploads/page'), 'A page');
  upload(uploadCount);
  await deploy('select 1');
  await shell('client', 'pgbench -i -q -I dtGvp -s 13 && psql -c checkpoint');
  for (const [service, request] of requests)
    await shell(
      service,
      `exec >/dev/null 2>&1; while sleep 0.1; do said=$(${request} 2>&1 >/dev/null); echo $? $(date +%T) $said >>/tmp/codes; done &`,
    );
  return { flotilla, shell, upload, deploy };
}

async function measure(
  { flotilla, shell, upload, deploy }: Awaited<ReturnType<typeof openShop>>,
  env: Readonly<Record<string, string>>,
  { runs, note }: BenchContext,
): Promise<BenchLine[]> {
  const database = cpuGroupOf(Number((await flotilla('inspect -f {{.State.Pid}} shop-db-1')).stdout));
  const idleMs = usedMsOf(database);
  await sleep(5_000);
  const loadShare = (usedMsOf(database) - idleMs) / 5_000;
  /** The CPU time includes what the database spends beyond its usual load. */
  const backUp = async (title: string) => {
    upload(10);
    const beforeMs = usedMsOf(database);
    const { wallMs, cpuMs } = await flotilla('backup run shop');
    const dumpMs = Math.max(0, usedMsOf(database) - beforeMs - loadShare * wallMs);
    note(
      `${title}: ${Math.round(wallMs)} ms, with ${Math.round(cpuMs)} ms of CPU, and ${Math.round(dumpMs)} in the database`,
    );
    return (cpuMs + dumpMs) / 1000;
  };
  const medianOf = async (title: string) => {
    const times = [];
    while (times.length < Math.min(runs, 3)) times.push(await backUp(title));
    return median(times);
  };
  await flotilla('backup schedule shop -p shop --every 5m --rehearse --init --cron', '0 0 29 2 *');
  const daily = await backUp('the first backup, and a daily run');
  const second = await medianOf('a second run');
  const keptCount = await ageRepository(env, () => backUp('the model for the kept backups'));
  await backUp("filling restic's cache");
  const full = await medianOf(`with ${keptCount} kept backups`);
  const [{ stdout }] = await Promise.all([
    flotilla('backup run shop'),
    shell('client', untilDump).then(() => deploy('alter table pgbench_accounts add column note text')),
  ]);
  note(`during a migration: ${stdout.trim()}`);
  await sleep(10_000);
  const printed = await Promise.all(['client', 'visitor'].map((one) => shell(one, 'cat /tmp/codes')));
  const failed = printed
    .flatMap((one) => one.stdout.trim().split('\n'))
    .filter((result) => !result.startsWith('0 '));
  for (const result of failed) note(`a request has ended with ${result}`);
  // Each hourly thinning counts as one more run, because it starts restic as often.
  const share = (100 * (full * (288 + 24) + daily)) / 86_400;
  return [
    line({ name: `${name}: CPU time, as a share of one core`, unit: '%', ours: share, bar: '<= 5' }),
    line({
      name: `${name}: CPU time of a run with all kept backups`,
      unit: 's',
      ours: full,
      peer: second,
      peerName: 'the second run',
      bar: '<= 1.5',
    }),
    line({
      name: `${name}: failed requests, also during a migration`,
      unit: 'requests',
      ours: failed.length,
      bar: '<= 0',
    }),
  ];
}

async function run(context: BenchContext): Promise<BenchLine[]> {
  await needDebian('restic=restic', 'rsync=rsync');
  const env = { RESTIC_REPOSITORY: mkdtempSync(join(tmpdir(), 'restic-')), RESTIC_PASSWORD: 'bench' };
  const server = await startOurs({ image: 'busybox', env });
  try {
    return await measure(await openShop(server), env, context);
  } finally {
    await server.close();
    rmSync(env.RESTIC_REPOSITORY, { recursive: true });
  }
}

export const benches: readonly Bench[] = [{ name, needsRoot: true, run }];
