import assert from 'node:assert/strict';
import { renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { historyMs, minuteMs } from '../../src/model/history/series.ts';
import { openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { rawClient } from '../raw-client.ts';
import { type Bench, line, median, mirror, processCpuMs, secondsOf, timed } from './harness.ts';
import { image } from './pair.ts';
import { linesPerMinute, writeHistory, writeLog } from './past.ts';
import { daemonPid } from './scale/large-cluster.ts';

// One node with 50 running services, each with requests in every minute of two weeks.
const names = Array.from({ length: 50 }, (_, index) => `s${index}`);

async function addedMegabytes(path: string): Promise<number> {
  const script = join(import.meta.dirname, 'history-memory.ts');
  const flags = ['--expose-gc', '--max-semi-space-size=2', '--v8-pool-size=1'];
  return Number(
    (await timed([process.execPath, ...flags, script, path], { env: { MALLOC_ARENA_MAX: '2' } })).stdout,
  );
}

/** The CPU time of the whole daemon, once the history has begun. */
async function idlePercent(machine: Machine): Promise<number> {
  await machine.ok(['info']);
  const pid = daemonPid(machine);
  await sleep(40_000);
  const cpuMs = processCpuMs(pid);
  await sleep(60_000);
  return (processCpuMs(pid) - cpuMs) / 600;
}

const run: Bench['run'] = async ({ runs }) => {
  const timeOf = async (work: () => Promise<void>) => {
    const all: number[] = [];
    while (all.length < runs) all.push(await secondsOf(work));
    return median(all);
  };
  const lab = await openLab({ nodes: 1, mirror });
  try {
    const [machine] = lab.machines as [Machine];
    const [path, nowMs] = [join(machine.dir, 'root/history.db'), Date.now()];
    const services = Object.fromEntries(names.map((name) => [name, { image, command: 'sleep 9999' }]));
    await machine.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], {
      input: JSON.stringify({ services }),
      timeoutMs: 300_000,
    });
    writeHistory(
      `${path}.new`,
      nowMs,
      names.map((name) => ({ project: 'app', name })),
    );
    const megabytes = await addedMegabytes(`${path}.new`);
    machine.signalDaemon('SIGKILL');
    await sleep(1_000);
    rmSync(`${path}-wal`, { force: true });
    renameSync(`${path}.new`, path);
    const idle = await idlePercent(machine);
    const api = rawClient(machine.pathOnHost(join(machine.dir, 'run/flotilla.sock')));
    const week = await timeOf(async () => {
      const { series } = await api.call('GET', `/v1/history?project=app&since=${nowMs - historyMs / 2}`);
      assert.equal(series.length, names.length * 8);
    });
    writeLog(
      `${(await machine.ok(['inspect', '-f', '{{.LogPath}}', 'app-s0-1'])).trim()}.1`,
      nowMs,
      5_000,
    );
    const ago = (minutes: number) => new Date(nowMs - minutes * minuteMs).toISOString();
    const logs = await timeOf(async () => {
      const text = await machine.ok([
        'compose',
        '-p',
        'app',
        'logs',
        '--since',
        ago(1_004),
        '--until',
        ago(1_000),
      ]);
      assert.equal(text.trimEnd().split('\n').length, 5 * linesPerMinute);
    });
    const bytes = statSync(path).size + statSync(`${path}-wal`).size;
    return [
      line({ name: 'history/week', unit: 's', ours: week, bar: '<= 0.3' }),
      line({ name: 'history/logs', unit: 's', ours: logs, bar: '<= 1' }),
      line({ name: 'history/memory', unit: 'MB', ours: megabytes, bar: '<= 8' }),
      line({ name: 'history/idle', unit: '% of a core', ours: idle, bar: '<= 1' }),
      line({ name: 'history/disk', unit: 'MB', ours: bytes / 1e6, bar: '<= 200' }),
    ];
  } finally {
    await lab.close();
  }
};

export const benches: readonly Bench[] = [{ name: 'history', needsRoot: true, run }];
