import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { startGitServer } from '../e2e/git-server.ts';
import { type Bench, type BenchContext, type BenchLine, line, median } from './harness.ts';
import { startOurs } from './ours.ts';
import { image } from './pair.ts';
import { writeFiles } from './sample-files.ts';
import { memoryLine } from './transfer-memory.ts';

const serviceNames = ['api', 'web'];
const services = Object.fromEntries(
  serviceNames.map((name) => [
    name,
    { build: { context: '.', dockerfile: `${name}/Dockerfile` }, init: true },
  ]),
);
const files = Object.fromEntries([
  ['compose.yaml', JSON.stringify({ services })],
  ...serviceNames.flatMap((name) => [
    [`${name}/Dockerfile`, `FROM ${image}\nCOPY ${name} /www\nCMD ["httpd", "-f", "-h", "/www"]\n`],
    [`${name}/index.html`, name],
  ]),
]);

/** The CPU time of the daemon and all its programs, from `git sync` until a change of one line is deployed. */
async function measure({ runs }: BenchContext): Promise<BenchLine[]> {
  await using cleanup = new AsyncDisposableStack();
  const manager = cleanup.adopt(await startOurs({ image }), (one) => one.close());
  const root = manager.folder('git');
  mkdirSync(root);
  const server = cleanup.adopt(await startGitServer(root), (one) => one.close());
  const cpuS = { tiny: [] as number[], large: [] as number[] };
  const repositories = {
    tiny: await server.repository('tiny'),
    large: await server.repository('large'),
  };
  writeFiles(join(root, 'large', 'assets'), { count: 5_000, eachBytes: 8_800 });
  await repositories.large.git('add', 'assets');
  for (const [name, { push, url, git }] of Object.entries(repositories)) {
    await push(files);
    await git('repack', '-adq');
    await manager.command('git', ['git', 'add', name, url]);
    cleanup.defer(async () => {
      await manager.command('git', ['compose', '-p', name, 'down', '-t', '0']);
    });
    await manager.command('git', ['git', 'logs', '--follow', name]);
  }
  for (let run = 0; run < runs; run += 1)
    for (const name of ['tiny', 'large'] as const) {
      await repositories[name].push({ 'api/index.html': `${name} ${run}` });
      const beforeMs = manager.group.usedMs();
      await manager.command('git', ['git', 'sync', name]);
      cpuS[name].push((manager.group.usedMs() - beforeMs) / 1000);
    }
  return [
    line({
      name: "push-unread: the manager's CPU, with 44 MB that no step reads",
      unit: 's',
      ours: median(cpuS.large),
      peer: median(cpuS.tiny),
      peerName: 'without them',
      bar: '<= 1.5',
    }),
    memoryLine('push-unread', [manager.peakMb()]),
  ];
}

export const benches: readonly Bench[] = [{ name: 'push-unread', needsRoot: true, run: measure }];
