import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { needDebian } from '../e2e/programs.ts';
import { type Bench, type BenchContext, type BenchLine, line, median, timed } from './harness.ts';
import { startOurs } from './ours.ts';
import { image } from './pair.ts';
import { memoryLine } from './transfer-memory.ts';

const fileCount = 1_000;
const fileBytes = 1024 * 1024;
const mountCount = 35;

type Server = Awaited<ReturnType<typeof startOurs>>;

/** Starts an application whose only service notes the time in the directory `data`, and returns that directory. */
async function start(server: Server, name: string, moreMounts: readonly string[]): Promise<string> {
  const dir = server.folder(name);
  for (const one of ['data', ...moreMounts]) mkdirSync(join(dir, one), { recursive: true });
  const app = {
    image,
    init: true,
    command: ['sh', '-c', 'while read up _ </proc/uptime; do echo $$up >>/data/times; sleep 0.01; done'],
    volumes: ['data', ...moreMounts].map((one) => `./${one}:/${one}`),
  };
  writeFileSync(join(dir, 'compose.yaml'), JSON.stringify({ services: { app } }));
  await server.compose(name, ['up', '-d']);
  return join(dir, 'data');
}

function withServer(
  name: string,
  measure: (server: Server, context: BenchContext) => Promise<BenchLine[]>,
): Bench {
  return {
    name,
    needsRoot: true,
    run: async (context) => {
      await needDebian('restic=restic', 'rsync=rsync');
      const repository = (await timed(['mktemp', '-d'])).stdout.trim();
      const server = await startOurs({
        image,
        env: { RESTIC_REPOSITORY: repository, RESTIC_PASSWORD: 'bench' },
      });
      try {
        return await measure(server, context);
      } finally {
        await server.close();
        await timed(['rm', '-r', repository]);
      }
    },
  };
}

/** Between two backups, one file in a hundred is written anew. */
const repeated = withServer('backup/repeated', async (server, { runs }) => {
  const data = await start(server, 'files', []);
  // The first backup should not have to create the repository.
  await server.compose('files', ['backup', '--init']);
  const write = async (first: number, count: number): Promise<void> => {
    for (let index = first; index < first + count; index += 1)
      writeFileSync(join(data, String(index)), randomBytes(fileBytes));
    await timed(['sync', '-f', data]);
  };
  await write(0, fileCount);
  const first = await server.compose('files', ['backup']);
  const times: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    await write((run * fileCount) / 100, fileCount / 100);
    times.push((await server.compose('files', ['backup'])).wallMs / 1000);
  }
  return [
    line({
      name: 'backup/repeated: 1 GB, 1 % changed',
      unit: 's',
      ours: median(times),
      peer: first.wallMs / 1000,
      peerName: 'the first backup',
      bar: '<= 0.3',
      goal: '<= 0.15',
    }),
    memoryLine('backup/repeated', [server.peakMb()]),
  ];
});

/** The longest time for which the service notes nothing during a backup. */
async function pauseOf(server: Server, name: string, data: string): Promise<number> {
  writeFileSync(join(data, 'times'), '');
  await server.compose(name, ['backup', '--init']);
  const times = readFileSync(join(data, 'times'), 'utf8').trim().split('\n').map(Number);
  return Math.max(...times.slice(1).map((time, index) => time - (times[index] ?? time)));
}

const pause = withServer('backup/pause', async (server, { runs }) => {
  const names = Array.from({ length: mountCount }, (_, index) => `unchanged${index}`);
  const data = { one: await start(server, 'one', []), many: await start(server, 'many', names) };
  const pauses = { one: [] as number[], many: [] as number[] };
  for (let run = 0; run < runs / 2; run += 1)
    for (const name of ['one', 'many'] as const)
      pauses[name].push(await pauseOf(server, name, data[name]));
  return [
    line({
      name: `backup/pause: with ${mountCount} unchanged mounts`,
      unit: 's',
      ours: median(pauses.many),
      peer: median(pauses.one),
      peerName: 'without them',
      bar: '<= 2',
    }),
  ];
});

export const benches: readonly Bench[] = [repeated, pause];
