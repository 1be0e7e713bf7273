import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startGitea } from '../e2e/gitea.ts';
import { eventually, home, makeWorld } from '../e2e/product/world.ts';
import { type Bench, type BenchContext, type BenchLine, line, median } from './harness.ts';
import type { Load } from './update-load.ts';

const run = promisify(execFile);

/** One line of the page, and one of the API. */
const changes = [
  { name: 'web', file: 'web/index.html', text: 'Short links', path: '/' },
  { name: 'api', file: 'api/src/app.js', text: 'unknown link', path: '/go/nowhere' },
];

/** From the beginning of `git commit` and `git push` to the first response with the change, under load. */
async function measure({ runs, note }: BenchContext): Promise<BenchLine[]> {
  await using cleanup = new AsyncDisposableStack();
  const gitea = cleanup.adopt(await startGitea(), (one) => one.close());
  const world = cleanup.adopt(await makeWorld(), (one) => one.close().then(() => undefined));
  const port = 20_000;
  const config = join(world.dir, 'config.json');
  writeFileSync(
    config,
    JSON.stringify({
      ...JSON.parse(readFileSync(config, 'utf8')),
      webhookListen: `127.0.0.1:${port + 1}`,
    }),
  );
  await world.killDaemon();
  const links = await gitea.repository('links');
  cpSync(join(home, 'examples', 'links'), links.dir, { recursive: true });
  await links.push();
  const flags = ['--webhook', '--token-file', '-', '-e', `LINKS_PORT=${port}`];
  const { stdout } = await world.ok(['git', 'add', 'links', `${gitea.url}/team/links.git`, ...flags], {
    input: gitea.token,
  });
  await links.addWebhook(/URL: +(\S+)/.exec(stdout)?.[1] ?? '', /secret: (\S+)/.exec(stdout)?.[1] ?? '');
  const finished = () => world.ok(['git', 'logs', '--follow', 'links'], { timeoutMs: 600_000 });
  await finished();
  const url = `http://127.0.0.1:${port}`;
  const lines: BenchLine[] = [];
  for (const { name, file, text, path } of changes) {
    const times: number[] = [];
    const load = await underLoad([`${url}/`, `${url}/api/links`], async () => {
      const original = readFileSync(join(links.dir, file), 'utf8');
      for (let count = 1; count <= runs; count += 1) {
        const began = performance.now();
        await links.push({ [file]: original.replace(text, `${text} ${count}`) });
        const page = () =>
          fetch(`${url}${path}`, { headers: { connection: 'close' } }).then((one) => one.text(), String);
        await eventually(page, (found) => found.includes(`${text} ${count}`), 120_000);
        times.push((performance.now() - began) / 1000);
        await finished();
      }
    });
    note(`${name}: ${load.requests} requests, ${load.failed} failed ${load.errors.slice(0, 1).join()}`);
    lines.push(
      line({ name: `git-push: ${name} serves`, unit: 's', ours: median(times), bar: '<= 10' }),
      line({
        name: `git-push: ${name} failed`,
        unit: 'requests',
        ours: load.failed,
        bar: '<= 0',
      }),
    );
  }
  return lines;
}

async function underLoad(urls: readonly string[], work: () => Promise<void>): Promise<Load> {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-load-'));
  const load = run(process.execPath, [
    join(import.meta.dirname, 'update-load.ts'),
    dir,
    'result',
    ...urls,
  ]);
  try {
    await work().finally(() => writeFileSync(join(dir, 'stop'), ''));
    await load;
    return JSON.parse(readFileSync(join(dir, 'result'), 'utf8'));
  } finally {
    rmSync(dir, { recursive: true });
  }
}

export const benches: readonly Bench[] = [{ name: 'git-push', needsRoot: true, run: measure }];
