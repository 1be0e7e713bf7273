import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { eventually, home } from '../e2e/product/world.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { recovered, startCluster } from './fault-app.ts';
import { EpisodeRun, type Site } from './fault-episode.ts';
import { type Episode, episodeText, parseEpisode, randomEpisode } from './fault-plan.ts';
import { countedVisits, judge } from './fault-rules.ts';
import { Shop } from './fault-shop.ts';
import { succeed } from './fault-steps.ts';
import { sampleStatus, startWatch } from './fault-watch.ts';
import { type Lab, openLab } from './lab.ts';
import type { Machine } from './machine.ts';
import { makeUsedServer, usedApplications } from './used-server.ts';
import { printTotals } from '../totals.ts';

// `make lab-faults`: faults on a used cluster of three managers, while a visitor uses a shop through every node. Each
// is judged by the rules of fault-rules.ts. After each one, exactly the containers that were asked for must be running,
// and no confirmed row may be missing. At the end, nothing may be left.
// In: a registry on this host's loopback, the path of libfaketime, and these options. An empty one has its default.
const option = { type: 'string', default: '' } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { minutes: option, faults: option, seed: option, only: option, release: option },
});
const [mirror = '', clockLibrary = ''] = positionals;
const isCounted = values.only !== '' || values.faults !== '';
const minutes = numberOf('minutes', isCounted ? Infinity : 30);
const timelinesDir = join(home, '.cache', 'lab-faults');

function numberOf(name: 'minutes' | 'faults' | 'seed', fallback: number): number {
  if (values[name] === '') return fallback;
  if (/^\d+$/.test(values[name])) return Number(values[name]);
  throw new Error(`${name.toUpperCase()} must be a whole number, not ${values[name]}`);
}

function plan(): readonly Episode[] {
  if (values.only !== '') return values.only.split(',').map(parseEpisode);
  const random = seededRandom(numberOf('seed', 1));
  // No episode is shorter than ten seconds.
  return Array.from({ length: numberOf('faults', minutes * 6) }, () => randomEpisode(random));
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

const secondsSince = (beganMs: number): string => `${Math.round((Date.now() - beganMs) / 1000)} s`;

/** Memory and descriptors of the daemons: neither may grow with the number of faults. */
function daemonsText({ machines }: Lab): string {
  return machines
    .map((machine) => {
      const pid = `$(cat ${machine.dir}/run/daemon.pid)`;
      const kb = machine.shell(`awk '/VmRSS/ {print $2}' /proc/${pid}/status`);
      return `${Math.round(Number(kb) / 1024)} MB, ${machine.shell(`ls /proc/${pid}/fd | wc -l`).trim()} fds`;
    })
    .join('; ');
}

/** What is left of containers after `down`. */
function leftOn(machine: Machine): readonly string[] {
  const found = [
    machine.shell('pgrep -a conmon || true'),
    machine.shell(`grep -o ' ${machine.dir}.*/rootfs ' /proc/self/mounts || true`),
    machine.shell('ip -o link | grep -o " fl[^:@]*" | grep -v "\\(gw\\|vx\\|wg\\)$" || true'),
  ];
  return found.flatMap((text) => text.split('\n')).filter((line) => line !== '');
}

async function setUp(lab: Lab, first: Machine): Promise<Site> {
  await makeUsedServer(first, { rounds: 4 });
  await startCluster(lab);
  const shop = new Shop(join(first.dir, '..', 'shop'));
  await succeed(shop.up(first, {}, '--wait'));
  await recovered(lab);
  const watch = await startWatch(lab, first, { hasDns: values.release === '' });
  // A fault can only be judged if all was well before it.
  await eventually(
    () => ({ beats: watch.heartbeatsMs.length, last: watch.visits.slice(-18) }),
    ({ beats, last }) => beats > 0 && last.filter(({ error }) => error === null).length === 18,
    90_000,
  );
  await eventually(
    () => sampleStatus(first),
    ({ problems }) => problems?.length === 0,
    90_000,
  );
  return { lab, shop, watch, hasTrials: values.release === '' };
}

/** Prints the verdicts, and returns whether the episode has passed. */
async function play(site: Site, episode: Episode): Promise<boolean> {
  const [run, name] = [new EpisodeRun(site, episode), episodeText(episode)];
  const beganMs = Date.now();
  const timeline = await run.play();
  const verdicts = Object.entries(judge(timeline));
  const cells = verdicts.map(([rule, { result, note }]) => {
    const word = { kept: 'ok', broken: 'BROKEN', unused: '-' }[result];
    return `${rule} ${word}${result === 'kept' && note !== undefined ? ` (${note})` : ''}`;
  });
  const failures = [
    ...verdicts.flatMap(([rule, { result, note }]) => (result === 'broken' ? `${rule}: ${note}` : [])),
    ...run.failures,
  ];
  const visits = countedVisits(timeline);
  const failed = visits.filter(({ error }) => error !== null);
  print(
    `${failures.length === 0 ? 'passed' : 'FAILED'}  ${name}  ${cells.join(', ')}; ` +
      `${failed.length} of ${visits.length} requests failed; ${secondsSince(beganMs)}`,
  );
  for (const { atMs, node, kind, error } of timeline.isHarmless ? failed.slice(0, 10) : [])
    print(`    ${new Date(atMs).toISOString()} ${kind} through ${node}: ${error}`);
  if (failures.length === 0) return true;
  const file = join(timelinesDir, `${timeline.beganMs}-${process.pid}.json`);
  const logs = Object.fromEntries(site.lab.machines.map((one) => [one.name, one.log(200).split('\n')]));
  mkdirSync(timelinesDir, { recursive: true });
  writeFileSync(file, JSON.stringify({ name, timeline, logs }, null, 1));
  const replay = `make lab-faults ONLY=${name}${values.release === '' ? '' : ` RELEASE=${values.release}`}`;
  for (const line of [...failures, `timeline and logs: ${file}`, `replay: ${replay}`])
    print(`    ${line}`);
  return false;
}

/** Removes all applications, and returns whether nothing is left. */
async function tearDown({ machines }: Lab, first: Machine): Promise<boolean> {
  const failures: string[] = [];
  for (const project of ['app', 'shop', ...usedApplications])
    await first
      .ok(['compose', '-p', project, 'down', '-t', '0'], { timeoutMs: 120_000 })
      .catch((error: unknown) => failures.push(String(error)));
  for (const machine of machines) {
    const left = await eventually(
      () => leftOn(machine),
      (lines) => lines.length === 0,
    ).catch(() => leftOn(machine));
    if (left.length > 0) failures.push(`left on ${machine.name}: ${left.join(', ')}`);
  }
  print(
    [`${failures.length === 0 ? 'passed' : 'FAILED'}  down leaves nothing`, ...failures].join('\n    '),
  );
  return failures.length === 0;
}

async function run(lab: Lab, episodes: readonly Episode[]): Promise<readonly boolean[]> {
  const [first, beganMs] = [lab.machines[0] as Machine, Date.now()];
  const site = await setUp(lab, first);
  print(`set up in ${secondsSince(beganMs)}: ${daemonsText(lab)}`);
  const results: boolean[] = [];
  const endMs = Date.now() + minutes * 60_000;
  for (const episode of episodes) if (Date.now() < endMs) results.push(await play(site, episode));
  site.watch.close();
  print(`after: ${daemonsText(lab)}`);
  return [...results, await tearDown(lab, first)];
}

function buildRelease(commit: string): string {
  return execFileSync(join(home, 'scripts/build-release.sh'), [commit], { encoding: 'utf8' }).trim();
}

const episodes = plan();
const lab = await openLab({
  nodes: 3,
  mirror,
  diskMb: 512,
  // libfaketime slows every process down.
  ...(episodes.flat().some(({ fault }) => fault.id.startsWith('clock-')) && { clockLibrary }),
  ...(values.release !== '' && { program: buildRelease(values.release) }),
});
try {
  const results = await run(lab, episodes);
  const failed = results.filter((hasPassed) => !hasPassed).length;
  process.exitCode = printTotals(results.length - failed, failed);
} finally {
  await lab.close();
}
process.exit();
