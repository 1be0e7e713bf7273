import { spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Bench, type BenchContext, type BenchLine, line, median, timed } from './harness.ts';
import type { Side, Spent } from './measured-side.ts';
import { image, type Pair, startPair } from './pair.ts';
import { writeFiles } from './sample-files.ts';

// Builds and pushes, compared with BuildKit and Docker. Each measured build contains something new, so that
// it can't use the cache of an earlier round.
let pair: Promise<Pair> | null = null;

type Work = {
  readonly name: string;
  readonly bar: string;
  readonly goal?: string;
  /** Creates the files to build, once per side. */
  readonly files: (folder: string) => void;
  /** Preparations before each round, which are not measured. */
  readonly before?: (side: Side, folder: string, round: string) => Promise<void> | void;
  readonly measured: (side: Side, round: string) => Promise<Spent>;
};

function benchOf(work: Work): Bench {
  const { name, bar, goal, files, before, measured } = work;
  return {
    name,
    needsRoot: true,
    run: async (context: BenchContext): Promise<readonly BenchLine[]> => {
      const { ours, peer } = await (pair ??= startPair());
      const spent: Record<'ours' | 'peer', number[]> = { ours: [], peer: [] };
      const sides = [
        ['ours', ours],
        ['peer', peer],
      ] as const;
      for (const [, side] of sides) {
        mkdirSync(side.folder(name), { recursive: true });
        files(side.folder(name));
      }
      // The first round is a warm-up for both sides.
      for (let count = 0; count <= context.runs; count += 1) {
        for (const [key, side] of sides) {
          const round = `${process.pid}-${count}`;
          await before?.(side, side.folder(name), round);
          const { wallMs } = await measured(side, round);
          if (count > 0) spent[key].push(wallMs);
        }
      }
      context.note(
        `ours ${spent.ours.map(Math.round).join(' ')}, peer ${spent.peer.map(Math.round).join(' ')}`,
      );
      return [
        line({
          name,
          unit: 'ms',
          ours: median(spent.ours),
          peer: median(spent.peer),
          peerName: 'docker build, push',
          bar,
          goal,
        }),
      ];
    },
  };
}

const tenSteps = (round: string): string =>
  `FROM ${image}\n${Array.from({ length: 10 }, (_, index) => `RUN echo ${round} > /f${index}\n`).join('')}`;

const cold = benchOf({
  name: 'build10',
  bar: '<= 0.5',
  files: () => undefined,
  before: (_, folder, round) => writeFileSync(join(folder, 'Dockerfile'), tenSteps(round)),
  measured: async (side) => await side.command('build10', ['build', '-q', '-t', 'ten', '.']),
});

const cached = benchOf({
  name: 'build10-cached',
  bar: '<= 0.4',
  goal: '<= 0.29',
  files: (folder) => writeFileSync(join(folder, 'Dockerfile'), tenSteps('same')),
  measured: async (side) => await side.command('build10-cached', ['build', '-q', '-t', 'ten', '.']),
});

const manyFiles = benchOf({
  name: 'build5000',
  bar: '<= 0.5',
  files: (folder) => {
    for (let index = 0; index < 5000; index += 1) {
      const dir = join(folder, 'files', String(index % 50));
      if (index < 50) mkdirSync(dir, { recursive: true });
      writeFileSync(join(dir, String(index)), String(index).padEnd(200, '.'));
    }
  },
  // A new name makes this a new copy, with the same files.
  before: (_, folder, round) =>
    writeFileSync(join(folder, 'Dockerfile'), `FROM ${image}\nCOPY files /to-${round}\n`),
  measured: async (side) => await side.command('build5000', ['build', '-q', '-t', 'many', '.']),
});

const changed = benchOf({
  name: 'build-changed',
  bar: '<= 0.3334',
  files: (folder) => {
    mkdirSync(join(folder, 'src'));
    for (let index = 0; index < 50; index += 1)
      writeFileSync(join(folder, 'src', `${index}.txt`), 'text\n');
    writeFileSync(
      join(folder, 'Dockerfile'),
      `FROM ${image} AS build
COPY src /src
RUN mkdir /out && cat /src/* > /out/index.html
FROM ${image}
COPY --from=build /out /www
CMD ["httpd", "-f", "-h", "/www"]
`,
    );
    writeFileSync(
      join(folder, 'compose.yaml'),
      // With a health check, `--wait` returns when the new container answers.
      `services:
  web:
    build: .
    stop_grace_period: 0s
    healthcheck: {test: wget -qO- http://127.0.0.1, interval: 5s, start_period: 10s, start_interval: 100ms}
`,
    );
  },
  before: (_, folder, round) => writeFileSync(join(folder, 'src', '0.txt'), `${round}\n`),
  measured: async (side) => await side.compose('build-changed', ['up', '--build', '-d', '--wait']),
});

/** Dependencies that are copied first, and a source file that changes. */
const large = benchOf({
  name: 'build-large',
  bar: '<= 0.85',
  goal: '<= 0.7',
  files: (folder) => {
    writeFiles(join(folder, 'vendor'), { count: 18_000, eachBytes: 10_000 });
    writeFiles(join(folder, 'src'), { count: 50, eachBytes: 2_000 });
    writeFileSync(
      join(folder, 'Dockerfile'),
      `FROM ${image}\nCOPY vendor /app/vendor\nCOPY src /app/src\nRUN cat /app/src/main >/app/built\n`,
    );
  },
  before: (_, folder, round) => writeFileSync(join(folder, 'src', 'main'), `${round}\n`),
  measured: async (side) => await side.command('build-large', ['build', '-q', '-t', 'large', '.']),
});

const registryPort = 5999;
const pushed = benchOf({
  name: 'push60',
  bar: '<= 1',
  files: (folder) => {
    copyFileSync(process.execPath, join(folder, 'program'));
    writeFileSync(join(folder, 'Dockerfile'), 'FROM scratch\nCOPY program mark /\n');
  },
  before: async (side, folder, round) => {
    await (registries.get(side) ?? startRegistry(side));
    writeFileSync(join(folder, 'mark'), round);
    await side.command('push60', ['build', '-q', '-t', nameOf(round), '.']);
  },
  measured: async (side, round) => await side.command('push60', ['push', '-q', nameOf(round)]),
});

const nameOf = (round: string): string => `127.0.0.1:${registryPort}/app:${round}`;

const registries = new Map<Side, Promise<{ readonly close: () => void }>>();

/** One per side, because Docker's daemon has a separate network. */
function startRegistry(side: Side): Promise<{ readonly close: () => void }> {
  const folder = side.folder('registry');
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, 'config.yml'),
    JSON.stringify({
      version: 0.1,
      log: { level: 'error', accesslog: { disabled: true } },
      storage: { filesystem: { rootdirectory: join(folder, 'data') } },
      http: { addr: `127.0.0.1:${registryPort}` },
    }),
  );
  const [file = '', ...args] = [...side.network, 'docker-registry', 'serve', join(folder, 'config.yml')];
  const server = spawn(file, args, {
    stdio: 'ignore',
    env: { ...process.env, OTEL_TRACES_EXPORTER: 'none' },
  });
  const started = (async () => {
    await timed([
      ...side.network,
      'curl',
      ...['-s', '-o', '/dev/null', '--retry', '50', '--retry-connrefused', '--retry-delay', '1'],
      `http://127.0.0.1:${registryPort}/v2/`,
    ]);
    return { close: () => void server.kill() };
  })();
  registries.set(side, started);
  return started;
}

export const benches: readonly Bench[] = [cold, cached, manyFiles, changed, large, pushed];

export async function close(): Promise<void> {
  for (const registry of registries.values()) (await registry).close();
  if (pair === null) return;
  const { ours, peer } = await pair;
  await Promise.all([ours.close(), peer.close()]);
}
