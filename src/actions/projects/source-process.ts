import { getHeapStatistics } from 'node:v8';
import { errorFromEnvelope } from '../../base/error-envelope.ts';
import { randomHexId } from '../../base/ids.ts';
import { ensureDir } from '../../os/files.ts';
import { type Jail, makeJail } from '../../os/isolation/jail.ts';
import { startWorker, outOfHeap, type NodeChild } from '../../os/node-child.ts';
import { withOomScoreAdj, oomScoreAdj } from '../../os/oom-score.ts';
import type { NodeParts } from '../context.ts';
import { EventQueue } from '../event-queue.ts';
import type { JobAccess, JobOrder, JobReport, SourceJob } from '../../model/source-jobs.ts';
import type { JobEvent } from '../../api/job-events.ts';
import type { Clock } from '../../base/clock.ts';
import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { bytesSize } from '../../base/units.ts';

export type SourceProcess<Event> = {
  /** Ends the process when the reader stops, or the signal is aborted. */
  readonly events: AsyncIterable<Event>;
  /** Asks a run to clean up and end. Its process is killed if it is too busy to answer. */
  readonly stop: (clock: Clock) => void;
};

export type IdleProcess = Disposable & { readonly child: NodeChild; readonly heapBytesMax: number };

const answerMsMax = 3_000;

/** Starts the process before its job is known, so that it loads its code meanwhile. */
export function prepareSourceProcess(): IdleProcess {
  // On a small machine, Node.js has chosen a lower limit.
  const heapBytesMax = Math.min(limits.loaderHeapBytesMax, getHeapStatistics().heap_size_limit);
  // The kernel has to kill it before the daemon, even if the daemon could not lower its own score.
  const child = withOomScoreAdj(oomScoreAdj() < 0 ? 0 : 1000, () =>
    startWorker('source', { heapBytesMax }),
  );
  return { child, heapBytesMax, [Symbol.dispose]: child.kill };
}

/**
 * Loading a project can take seconds, so a process of its own does it, as a client of this daemon.
 * Errors of `events`: those of the job; DAEMON_LOADER_FAILED.
 */
export function startSourceProcess<Job extends SourceJob>(
  job: Job & JobAccess,
  signal: AbortSignal,
  prepared?: IdleProcess,
): SourceProcess<JobEvent<Job>> {
  signal.throwIfAborted();
  const { child, heapBytesMax } = prepared ?? prepareSourceProcess();
  const queue = new EventQueue<JobEvent<Job>>(1);
  const send: (order: JobOrder) => void = child.send;
  let hasAnswered = true;
  let cancelTimer: (() => void) | undefined;
  child.onMessage((message) => {
    // NOTE: the worker is part of this program.
    const report = message as JobReport<JobEvent<Job>>;
    if (report.kind === 'event') void queue.push(report.event);
    else if (report.kind === 'stopping') hasAnswered = true;
    else queue.end(report.kind === 'failed' ? errorFromEnvelope(report) : null);
  });
  child.onEnd((why) => queue.end(deathOf(why, heapBytesMax)));
  const end = (): void => queue.end();
  const stop = (clock: Clock): void => {
    if (queue.isEnded || !hasAnswered) return end();
    hasAnswered = false;
    send({ kind: 'stop' });
    cancelTimer = clock.after(answerMsMax, () => stop(clock));
  };
  signal.addEventListener('abort', end, { once: true });
  send({ kind: 'start', job, daemonPid: process.pid });
  const events = async function* (): AsyncGenerator<JobEvent<Job>, void, undefined> {
    try {
      yield* queue;
    } finally {
      signal.removeEventListener('abort', end);
      cancelTimer?.();
      child.kill();
    }
  };
  return { events: events(), stop };
}

/** The error for a process that has ended without a report. */
function deathOf(why: string, heapBytesMax: number): AppError {
  const failed = (what: string, hint: string): AppError =>
    new AppError({
      code: 'DAEMON_LOADER_FAILED',
      message: `the process that loads compose files ${what}`,
      hint,
    });
  if (why === outOfHeap)
    return failed(
      `has run out of memory: its limit is ${bytesSize(heapBytesMax)}`,
      'split the application, or move large files and values out of its compose files',
    );
  return why === 'SIGKILL'
    ? failed(
        'was killed by SIGKILL',
        'the server may be out of memory: sudo dmesg | grep -i "killed process"',
      )
    : failed(`has ended: ${why}`, "the daemon's log may have the details");
}

/** A root directory for the process, which contains only /dev/null and the empty `dir`. */
export async function openJail(
  { daemon, random }: Pick<NodeParts, 'daemon' | 'random'>,
  dir: string,
): Promise<Jail & { readonly root: string }> {
  await ensureDir(`${daemon.rootDir}/jails`);
  const root = `${daemon.rootDir}/jails/${randomHexId(random).slice(0, 12)}`;
  return {
    ...(await makeJail(root, { dir, socketPath: daemon.clientEnv['FLOTILLA_SOCKET'] ?? '' })),
    root,
  };
}
