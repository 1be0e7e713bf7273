// make release-check [PART=files,labs,vm] [SINCE=commit] [ONLY=beginning,…] [SHARD=i/n] [SKIPS=allow]: runs each step that
// has not passed on these files. The last line is: N passed, N failed, N skipped.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, openSync } from 'node:fs';
import { basename, join } from 'node:path';
import { hasPeers } from '../bench/peers/docker.ts';
import { commitsSince, presentSource } from './checkout.ts';
import { digestFor } from './needs.ts';
import { inVm, type Part, parts, releaseSteps, type Step } from './release-steps.ts';
import { lastRuns, recordRun, type Verdict, verdictOf } from './runs.ts';
import { kindOf, root } from './suites.ts';

// The commands below have their own meaning for these variables.
const {
  PART,
  SINCE,
  ONLY,
  SHARD,
  SKIPS,
  MAKEFLAGS: _flags,
  MAKEOVERRIDES: _overrides,
  ...env
} = process.env;
const source = presentSource(root);
if (source.commit === '-') refuse('the release check needs a clone that git can read');
const [shard, shards] = (SHARD || '1/1').split('/').map(Number);
if (!(Number.isInteger(shard) && shard >= 1 && shard <= shards))
  refuse(`SHARD must be like 2/8, not ${SHARD}`);
const commits = SINCE ? commitsSince(root, SINCE) : [];
if (SINCE && commits.length === 0) refuse(`SINCE must be a commit, not ${SINCE}`);
const wantedParts = PART ? PART.split(',') : parts;
if (!wantedParts.every((name) => parts.some((part) => part === name)))
  refuse(`PART takes ${parts.join(', ')}, not ${PART}`);

const wanted = releaseSteps()
  .filter(({ part }) => wantedParts.includes(part))
  .filter(({ name }) => (ONLY ?? '').split(',').some((beginning) => name.startsWith(beginning)))
  .filter((_, index) => index % shards === shard - 1);
if (wanted.length === 0) refuse('no test file, lab or other step matches PART, ONLY and SHARD');
const digests = new Map(wanted.map((step) => [step, digestFor(step.files, source)]));
const stepsOf = (part: Part): Step[] => wanted.filter((step) => step.part === part);
const dueOf = (part: Part): Step[] => having(stepsOf(part), 'failed', 'skipped');

const logs = join('.cache', 'release-check');
mkdirSync(join(root, logs), { recursive: true });
console.log(
  `${having(wanted, 'passed').length} of ${wanted.length} steps have already passed on these files.`,
);

for (const step of dueOf('files').filter(({ command }) => command !== undefined)) await runStep(step);
await runFiles(dueOf('files').filter(({ command }) => command === undefined));
await runLabs(dueOf('labs'));
await runFiles(dueOf('vm'));
for (const step of having(stepsOf('vm'), 'skipped')) await runStep(step, inVm(step.name));

printSummary();
const unproved = SKIPS === 'allow' ? having(wanted, 'failed') : having(wanted, 'failed', 'skipped');
process.exitCode = unproved.length === 0 ? 0 : 1;

/** Those of the steps that have one of these verdicts now. */
function having(steps: readonly Step[], ...verdicts: Verdict[]): Step[] {
  const runs = lastRuns();
  return steps.filter((step) =>
    verdicts.includes(verdictOf(runs.get(step.name), digests.get(step), commits)),
  );
}

/** Runs test files. The reporter records the result of each. */
async function runFiles(steps: readonly Step[]): Promise<void> {
  const runners = {
    unit: ['vitest', 'run', '--reporter=dot', '--reporter=./test/suites/reporter.ts'],
    e2e: ['scripts/e2e.sh'],
  };
  for (const [kind, [program, ...args]] of Object.entries(runners)) {
    const files = steps.map(({ name }) => name).filter((file) => kindOf(file) === kind);
    if (files.length > 0)
      await once(spawn(program, [...args, ...files], { cwd: root, env, stdio: 'inherit' }), 'exit');
  }
}

/** Runs two labs at once, because most of them wait most of the time. The simulations use the time that they leave. */
async function runLabs(steps: readonly Step[]): Promise<void> {
  const together = steps.filter(({ lab }) => lab !== undefined && lab.isAlone !== true).values();
  await Promise.all([
    ...steps.filter(({ lab }) => lab === undefined).map((step) => runStep(step)),
    ...[1, 2].map(async () => {
      for (const step of together) await runStep(step);
    }),
  ]);
  for (const step of steps.filter(({ lab }) => lab?.isAlone === true)) await runStep(step);
}

async function runStep(step: Step, [program, ...args] = step.command): Promise<void> {
  const run = { name: step.name, digest: digests.get(step), commit: source.commit };
  if (step.lab?.needsDocker === true && !hasPeers)
    return recordRun({ ...run, result: 'skipped', seconds: 0 });
  const logPath = join(logs, `${basename(step.name)}.log`);
  const [log, beganMs] = [openSync(join(root, logPath), 'w'), performance.now()];
  console.log(`${step.part}: ${step.name} is running, see ${logPath}`);
  const [code] = await once(
    spawn(program, args, { cwd: root, env, stdio: ['ignore', log, log] }),
    'exit',
  );
  const result = code === 0 ? 'passed' : 'failed';
  const seconds = (performance.now() - beganMs) / 1000;
  recordRun({ ...run, result, seconds });
  console.log(`${step.part}: ${step.name} has ${result} after ${Math.round(seconds)} s`);
}

function printSummary(): void {
  const runs = lastRuns();
  console.log(`\nAfter ${Math.round(process.uptime() / 60)} minutes (logs: ${logs}):`);
  for (const { name } of having(wanted, 'older'))
    console.log(
      `OLDER ${name}: passed at ${runs.get(name).commit.slice(0, 8)}, and has not run on these files`,
    );
  const skipped = having(wanted, 'skipped');
  for (const { name } of skipped) console.log(`SKIPPED ${name}: this machine lacks what it needs`);
  for (const { name } of having(wanted, 'failed')) console.log(`FAILED ${name}`);
  if (skipped.length > 0 && SKIPS !== 'allow')
    console.log('A skipped step proves nothing. If another machine has run it, add SKIPS=allow.');
  for (const part of parts)
    console.log(`${part}: ${stepsOf(part).length > 0 ? countsOf(stepsOf(part)) : 'not asked for'}`);
  console.log(countsOf(wanted));
}

function countsOf(steps: readonly Step[]): string {
  const verdicts: Verdict[] = ['passed', 'failed', 'skipped', ...(SINCE ? ['older' as const] : [])];
  return verdicts.map((verdict) => `${having(steps, verdict).length} ${verdict}`).join(', ');
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}
