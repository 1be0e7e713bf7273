import { Worker } from 'node:worker_threads';
import type { Log } from '../../base/log.ts';
import { workerUrl } from '../worker-files.ts';

export type WatchdogData = {
  readonly socketPath: string;
  readonly deadlineMs: number;
  readonly everyMs: number;
  readonly turns: Int32Array;
};

const deadlineMsDefault = 60_000;
const signsPerDeadline = 12;

/**
 * Has systemd restart this process if it hangs. The signs of life come from another thread, which can tell a main
 * thread that is busy from one that hangs. Does nothing unless this is the main process of a service.
 *
 * NOTE: the unit has no `WatchdogSec`, and this process switches the watchdog on. So systemd spares an earlier version,
 * which sends no signs of life.
 */
export function startWatchdog(env: Readonly<Record<string, string | undefined>>, log: Log): void {
  const { NOTIFY_SOCKET: socketPath, SYSTEMD_EXEC_PID: mainPid = process.pid } = env;
  if (socketPath === undefined || Number(mainPid) !== process.pid) return;
  const deadlineMs = Number(env['WATCHDOG_USEC']) / 1000 || deadlineMsDefault;
  const everyMs = Math.min(deadlineMs, deadlineMsDefault) / signsPerDeadline;
  const turns = new Int32Array(new SharedArrayBuffer(4));
  setInterval(() => Atomics.add(turns, 0, 1), everyMs).unref();
  const workerData: WatchdogData = { socketPath, deadlineMs, everyMs, turns };
  new Worker(workerUrl('watchdog'), { workerData, resourceLimits: { maxYoungGenerationSizeMb: 1 } })
    .on('error', (error) => log.error('daemon.watchdog-failed', { error: String(error) }))
    .unref();
}
