import assert from 'node:assert/strict';
import { linkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { watchEvents } from '../../src/api/events.ts';
import { listJobs, runJob } from '../../src/api/schedules.ts';
import { isOpen } from '../../src/model/schedules/schedules.ts';
import { openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { rawClient } from '../raw-client.ts';
import {
  type Bench,
  type BenchLine,
  inTurn,
  type Limits,
  line,
  mirror,
  processMemory,
  secondsOf,
} from './harness.ts';
import { image } from './pair.ts';
import { writeHistory, writeLog } from './past.ts';
import { daemonPid } from './scale/large-cluster.ts';

// Two servers run the same 30 applications with 150 containers. One of them is new, and the other has a past.
const days = Number(process.env['DAYS'] ?? 365);
const deployments = Math.round((5_000 * days) / 365);
const jobRuns = 10 * deployments;
const keptPerProject = 10;
const projects = Array.from({ length: 30 }, (_, index) => `app${index}`);
const names = ['s0', 's1', 's2', 's3', 's4'];

/** As ratios to the new server. */
const budgets = {
  command: { bar: '<= 1.2' },
  overview: { bar: '<= 1.6', goal: '<= 1.2' },
  memory: { bar: '<= 1.75', goal: '<= 1.5' },
  start: { bar: '<= 1.9', goal: '<= 1.5' },
};

const apiOf = (machine: Machine) =>
  rawClient(machine.pathOnHost(join(machine.dir, 'run/flotilla.sock')));

/**
 * Each version replaces one container. `isEarly`: it is the only one, and the job uses the host's network, which halves
 * the time of a run.
 */
function up(machine: Machine, project: string, version = 0, isEarly = false): Promise<string> {
  const service = {
    image,
    command: ['sh', '-c', 'seq 1000; exec sleep 999999'],
    stop_grace_period: '0s',
  };
  const services = Object.fromEntries((isEarly ? [] : names).map((name) => [name, service]));
  const network = isEarly ? { network_mode: 'host' } : {};
  const file = {
    services: { ...services, s0: { ...service, environment: { VERSION: version } } },
    jobs: { report: { image, command: 'seq 100', triggers: { manual: true }, ...network } },
  };
  return machine.ok(['compose', '-p', project, '-f', '-', 'up', '-d'], {
    input: JSON.stringify(file),
    timeoutMs: 300_000,
  });
}

async function runReport({ client }: ReturnType<typeof apiOf>, project: string): Promise<void> {
  let run = await client.call(runJob, { project, job: 'report' });
  while (isOpen(run)) {
    await sleep(50);
    [
      {
        runs: [run],
      },
    ] = await client.call(listJobs, { project });
  }
  assert.equal(run.state, 'succeeded');
}

/** Works on four applications at a time. */
async function forEach(all: readonly string[], work: (project: string) => Promise<void>): Promise<void> {
  const left = all.values();
  const worker = async () => {
    for (const project of left) await work(project);
  };
  await Promise.all([worker(), worker(), worker(), worker()]);
}

/**
 * Three applications have most of the past, from before the others came: beside 150 containers, making it would take
 * many hours. Then each application gets as many revisions and job runs as the server keeps.
 */
async function deployAndRun(machine: Machine, note: (text: string) => void): Promise<void> {
  const api = apiOf(machine);
  const oldest = projects.slice(0, 3);
  const early = Math.ceil((deployments - projects.length * keptPerProject) / oldest.length);
  const runsEach = Math.ceil((jobRuns - projects.length * keptPerProject) / oldest.length);
  await forEach(oldest, async (project) => {
    for (let done = 1, runs = 0; done <= early; done += 1) {
      await up(machine, project, keptPerProject + done, true);
      for (; runs < (runsEach * done) / early; runs += 1) await runReport(api, project);
      if (project !== oldest[0] || done % 20 !== 0) continue;
      const megabytes = Math.round(processMemory(daemonPid(machine)).rssBytes / 1e6);
      note(`after ${done * oldest.length} deployments, the daemon has ${megabytes} MB`);
    }
  });
  await forEach(projects, async (project) => {
    // The last version of each application is that of the new server.
    for (let version = keptPerProject - 1; version >= 0; version -= 1) {
      await up(machine, project, version);
      await runReport(api, project);
    }
  });
}

function fillHistory(machine: Machine): void {
  const path = join(machine.dir, 'root/history.db');
  for (const suffix of ['', '-wal']) rmSync(path + suffix, { force: true });
  writeHistory(
    path,
    Date.now(),
    projects.flatMap((project) => names.map((name) => ({ project, name }))),
  );
}

/** Each container gets the four older files of 20 MB that it keeps by default. They are links, to save space. */
async function fillLogs(machine: Machine): Promise<void> {
  const file = join(machine.dir, 'full.log');
  writeLog(file, Date.now() - 86_400_000, 100);
  const ids = (await machine.ok(['ps', '-q'])).trim().split('\n');
  assert.equal(ids.length, projects.length * names.length);
  for (const path of (await machine.ok(['inspect', '-f', '{{.LogPath}}', ...ids])).trim().split('\n'))
    for (const number of [1, 2, 3, 4]) linkSync(file, `${path}.${number}`);
}

/** The calls that the page makes. */
function overview(machine: Machine): Promise<unknown> {
  const { call, client } = apiOf(machine);
  return Promise.all([
    ...['services', 'tasks', 'nodes', 'status'].map((name) => call('GET', `/v1/${name}`)),
    Array.fromAsync(client.events(watchEvents, { sinceMs: 0, untilMs: Date.now() })),
  ]);
}

const commands: Record<string, (machine: Machine) => Promise<unknown>> = {
  up: (machine) => up(machine, 'app0'),
  ps: (machine) => machine.ok(['ps']),
  status: (machine) => machine.ok(['status']),
  overview,
};

async function startSeconds(machine: Machine): Promise<number> {
  await sleep(5_000);
  machine.signalDaemon('SIGKILL');
  return secondsOf(() => machine.ok(['ps']));
}

const run: Bench['run'] = async ({ runs, note }) => {
  const lab = await openLab({ nodes: 2, mirror });
  const [used, fresh] = lab.machines;
  const lines: BenchLine[] = [];
  const compare = async (
    name: string,
    unit: string,
    limits: Limits,
    measure: (one: Machine) => Promise<number>,
  ) => {
    const figures = await inTurn(
      runs,
      () => measure(used),
      () => measure(fresh),
    );
    lines.push(
      line({
        name: `year/${name} after ${days} days`,
        unit,
        ...limits,
        ...figures,
        peerName: 'a new server',
      }),
    );
  };
  try {
    await used.ok(['info']);
    used.signalDaemon('SIGKILL');
    fillHistory(used);
    await deployAndRun(used, note);
    await fillLogs(used);
    for (const project of projects) await up(fresh, project);
    await sleep(60_000);
    for (const [name, command] of Object.entries(commands))
      await compare(name, 's', name === 'overview' ? budgets.overview : budgets.command, (one) =>
        secondsOf(() => command(one)),
      );
    await compare(
      'memory',
      'MB',
      budgets.memory,
      async (one) => processMemory(daemonPid(one)).rssBytes / 1e6,
    );
    await compare('start', 's', budgets.start, startSeconds);
    for (const one of lab.machines)
      note(`files of ${one.name}:\n${one.shell(`cd ${one.dir}/root; du -x --inodes -d 2`)}`);
    return lines;
  } finally {
    await lab.close();
  }
};

export const benches: readonly Bench[] = [{ name: 'year', needsRoot: true, run }];
