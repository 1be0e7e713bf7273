// make build-crash [KILLS=100]: the daemon is killed with -9 at moments that are spread over a complete build
// and a complete push. After each kill, the operation is repeated: it must continue from the cache, have the
// correct result, and leave nothing behind. Last line: `N passed, N failed`.
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeWorld, type World } from '../e2e/product/world.ts';
import { sha256, startFakeRegistry } from '../fakes/registry.ts';
import { printTotals } from '../totals.ts';

const kills = Number(process.env['KILLS'] ?? 100);
const dockerfile = `FROM busybox AS tools
RUN --mount=type=cache,target=/cache cat /proc/sys/kernel/random/uuid > /first; sleep 0.1
FROM busybox
WORKDIR /app
COPY . .
RUN cat round > copy; head -c 300000 /dev/urandom > noise; rm -r /var/spool
COPY --from=tools /first /first
RUN echo last > /last
`;

const world = await makeWorld();
const registry = await startFakeRegistry();
const cwd = world.project({ Dockerfile: dockerfile });
for (let index = 0; index < 200; index += 1) writeFileSync(join(cwd, `file${index}`), String(index));
let failed = 0;
try {
  const buildMs = await timeOf(async () => await build('warm'));
  const pushMs = await timeOf(async () => await push('warm'));
  console.log(`a build takes ${Math.round(buildMs)} ms, a push ${Math.round(pushMs)} ms`);
  for (let count = 0; count < kills; count += 1) {
    const [name, tookMs] = count % 2 === 0 ? ['build', buildMs] : ['push', pushMs];
    const afterMs = Math.round(((count + 1) / kills) * tookMs);
    const problem = await (name === 'build' ? killBuild : killPush)(`r${count}`, afterMs).catch(
      (error: unknown) => String(error),
    );
    if (problem === null) continue;
    failed += 1;
    console.log(`round ${count}: a ${name} killed after ${afterMs} ms: ${problem}`);
  }
} finally {
  await registry.close();
  const left = await world.close();
  if (left.length > 0) {
    failed += 1;
    console.log(`round end: ${left.join('; ')}`);
  }
}
process.exit(printTotals(kills - failed, failed));

async function build(round: string): Promise<string> {
  writeFileSync(join(cwd, 'round'), round);
  return (await world.ok(['build', '-t', nameOf(round), '.'], { cwd })).stderr;
}

async function push(round: string): Promise<void> {
  await world.ok(['push', '-q', nameOf(round)]);
}

function nameOf(round: string): string {
  return `${registry.host}/app:${round}`;
}

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

/** Starts a command, kills the daemon after some time, and waits until the command has exited. */
async function killDuring(args: readonly string[], afterMs: number): Promise<void> {
  const child = world.start(args, { cwd });
  const ended = new Promise((resolve) => child.on('close', resolve));
  child.stdout?.resume();
  child.stderr?.resume();
  await new Promise((resolve) => setTimeout(resolve, afterMs));
  await world.killDaemon();
  await ended;
}

async function killBuild(round: string, afterMs: number): Promise<string | null> {
  writeFileSync(join(cwd, 'round'), round);
  await killDuring(['build', '-t', nameOf(round), '.'], afterMs);
  const second = await build(round);
  if (!second.includes('CACHED')) return 'the next build did not continue from the cache';
  const out = join(cwd, '..', 'out');
  rmSync(out, { recursive: true, force: true });
  await world.ok(['build', '-o', out, '.'], { cwd });
  const text = (name: string): string => readFileSync(join(out, name), 'utf8');
  if (text('app/copy') !== round || text('last') !== 'last\n' || text('first').length !== 37)
    return 'the image has wrong files';
  if (text('app/file199') !== '199' || existsSync(join(out, 'var/spool')))
    return 'the image has other files than its layers say';
  return await leftover(world);
}

async function killPush(round: string, afterMs: number): Promise<string | null> {
  await build(round);
  const id = await imageId(round);
  await killDuring(['push', '-q', nameOf(round)], afterMs);
  for (const [digest, blob] of registry.blobs)
    if (sha256(blob) !== digest) return `the registry got a damaged blob ${digest}`;
  await push(round);
  await world.ok(['rmi', nameOf(round)]);
  await world.ok(['pull', '-q', nameOf(round)]);
  if ((await imageId(round)) !== id) return 'what was pushed is another image';
  await world.ok(['rmi', nameOf(round)]);
  return await leftover(world);
}

async function imageId(round: string): Promise<string> {
  return (await world.ok(['image', 'inspect', '-f', '{{.Id}}', nameOf(round)])).stdout;
}

/** Leftovers that are unnecessary when no build is running. */
async function leftover({ dir, leftovers }: World): Promise<string | null> {
  const engine = join(dir, 'root', 'engine');
  const found = [
    'build/work',
    'images/ingest',
    'images/staging',
    'snapshots/containers',
    'containers',
  ].flatMap((name) => readdirSync(join(engine, name)).map((one) => `${name}/${one}`));
  // The descriptors are those of this process, which serves the registry.
  const all = [...found, ...(await leftovers()).filter((one) => !one.startsWith('descriptors'))];
  return all.length === 0 ? null : `left over: ${all.slice(0, 5).join(', ')}`;
}
