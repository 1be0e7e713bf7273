// make release-check [SINCE=commit] [ONLY=beginning,…] [SHARD=i/n] [SKIPS=allow]: runs the checks, every test file and the short form
// of every lab, but none that has already passed on these files. The last line is: N passed, N failed, N skipped.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { hasPeers } from '../bench/peers/docker.ts';
import { labs } from '../lab/labs.ts';
import { commitsSince, presentSource } from './checkout.ts';
import { lastRuns, recordRun, withoutPass } from './runs.ts';
import { e2eFiles, root, unitFiles } from './suites.ts';

// The commands below have their own meaning for these variables.
const { SINCE, ONLY, SHARD, SKIPS, MAKEFLAGS: _flags, MAKEOVERRIDES: _overrides, ...env } = process.env;
const [shard, shards] = (SHARD || '1/1').split('/').map(Number);
if (!(Number.isInteger(shard) && shard >= 1 && shard <= shards))
  refuse(`SHARD must be like 2/8, not ${SHARD}`);
const earlier = SINCE ? commitsSince(SINCE) : [];
if (SINCE && earlier.length === 0) refuse(`SINCE must be a commit, not ${SINCE}`);

const make = ['make', '--no-print-directory', '-o', 'build'];
const commands = new Map<string, string[]>([
  ['check', [...make, 'check']],
  ['simulations', ['scripts/test.sh', 'simulations']],
  ...Object.entries(labs).map(([name, lab]): [string, string[]] => [
    `lab-${name}`,
    [...make, `lab-${name}`, ...(lab.short ?? [])],
  ]),
]);
const labOf = (name: string) => labs[name.replace(/^lab-/, '')];

const wanted = [...unitFiles(), ...e2eFiles(), ...commands.keys()]
  .filter((name) => (ONLY ?? '').split(',').some((beginning) => name.startsWith(beginning)))
  .filter((_, index) => index % shards === shard - 1);
if (wanted.length === 0) refuse(`no test file, lab or other step begins with ${ONLY}`);

const source = presentSource();
const isAccepted = (one: string): boolean => one === source || earlier.includes(one.split('+')[0]);
const left = (): string[] => withoutPass(wanted, lastRuns(), isAccepted);
const due = left();
console.log(`${wanted.length - due.length} of ${wanted.length} steps have already passed.`);

const logs = join('.cache', 'release-check');
mkdirSync(join(root, logs), { recursive: true });
const steps = due.filter((name) => commands.has(name));
if (steps.includes('check')) await runStep('check');
await runFiles(['vitest', 'run', '--reporter=dot', '--reporter=./test/suites/reporter.ts'], unitFiles());
await runFiles(['scripts/e2e.sh'], e2eFiles());
// Most labs wait most of the time, so two run at once, and the simulations use the time that they leave.
const together = steps
  .filter((name) => labOf(name) !== undefined && labOf(name).isAlone !== true)
  .values();
await Promise.all([
  ...(steps.includes('simulations') ? [runStep('simulations')] : []),
  ...[1, 2].map(async () => {
    for (const name of together) await runStep(name);
  }),
]);
for (const name of steps.filter((one) => labOf(one)?.isAlone === true)) await runStep(name);

const runs = lastRuns();
const isSkipped = (name: string): boolean =>
  runs.get(name)?.result === 'skipped' && runs.get(name)?.source === source;
const unproved = left();
const failed = unproved.filter((name) => !isSkipped(name));
console.log(`\nAfter ${Math.round(process.uptime() / 60)} minutes:`);
for (const name of unproved.filter(isSkipped))
  console.log(`SKIPPED ${name}: this machine lacks what it needs`);
for (const name of failed)
  console.log(`FAILED ${name}${commands.has(name) ? `: see ${logs}/${name}.log` : ''}`);
const skippedCount = unproved.length - failed.length;
if (skippedCount > 0 && SKIPS !== 'allow')
  console.log('A skipped step proves nothing. If another machine has run it, add SKIPS=allow.');
console.log(
  `${wanted.length - unproved.length} passed, ${failed.length} failed, ${skippedCount} skipped`,
);
process.exitCode = (SKIPS === 'allow' ? failed : unproved).length === 0 ? 0 : 1;

/** The reporter records the result of each file. */
async function runFiles([program, ...args]: string[], all: readonly string[]): Promise<void> {
  const files = all.filter((file) => due.includes(file));
  if (files.length > 0)
    await once(spawn(program, [...args, ...files], { cwd: root, env, stdio: 'inherit' }), 'exit');
}

async function runStep(name: string): Promise<void> {
  if (labOf(name)?.needsDocker === true && !hasPeers)
    return recordRun({ name, result: 'skipped', source, seconds: 0 });
  const [program, ...args] = commands.get(name) ?? [];
  const [log, beganMs] = [openSync(join(root, logs, `${name}.log`), 'w'), performance.now()];
  console.log(`${name}: running, see ${logs}/${name}.log`);
  const [code] = await once(
    spawn(program, args, { cwd: root, env, stdio: ['ignore', log, log] }),
    'exit',
  );
  const [result, seconds] = [
    code === 0 ? 'passed' : 'failed',
    (performance.now() - beganMs) / 1000,
  ] as const;
  recordRun({ name, result, source, seconds });
  console.log(`${name}: ${result} after ${Math.round(seconds)} s`);
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}
