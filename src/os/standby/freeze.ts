import { once } from 'node:events';
import { AppError } from '../../base/app-error.ts';
import { formatDuration } from '../../base/duration.ts';
import { type CgroupLayout, freezerFile, hasFrozen, setFrozen } from '../cgroup.ts';
import { realClock } from '../real-clock.ts';
import { startChild } from '../spawn.ts';

/** `timeMs`: when it began. Whatever the programs had written before that time was there during the pause. */
export type Pause = { readonly timeMs: number; readonly pauseMs: number };

type Groups = { readonly layout: CgroupLayout; readonly paths: readonly string[] };

/**
 * Freezes the groups, and thaws them when its input ends or the time is up. The input ends when the daemon dies, and
 * the time limit also holds if the daemon hangs. In: the seconds, then the files of the freezer.
 */
const guardScript = `trap '' HUP INT TERM PIPE
seconds=$1; shift
put() {
  v1=$1 v2=$2; shift 2
  for file; do case $file in *.state) echo $v1;; *) echo $v2;; esac >"$file"; done
}
put FROZEN 1 "$@"
echo
timeout --foreground --signal=KILL "$seconds" cat >/dev/null
code=$?
put THAWED 0 "$@"
exit $code`;

const pollMs = 2;

/**
 * Runs `work` while all processes of the groups stand still. Its signal aborts if they run again before it has ended.
 * Errors: ENGINE_PAUSE_EXCEEDED, ENGINE_UNSUPPORTED, and those of `work`.
 */
export async function whileGroupsFrozen(
  { layout, paths }: Groups,
  msMax: number,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<Pause> {
  const files = paths.map((path) => freezerFile(layout, path) ?? refuseKernel());
  const timeMs = realClock.nowMs();
  if (files.length === 0) return work(new AbortController().signal).then(() => ({ timeMs, pauseMs: 0 }));
  const beganMs = realClock.monotonicMs();
  const guard = startChild(['sh', '-c', guardScript, 'sh', String(msMax / 1000), ...files], {
    stdio: ['pipe', 'pipe', 'ignore'],
    detached: true,
  });
  const thawed = new AbortController();
  const ended = guard.ended.finally(() => {
    // Somebody may have killed the guard.
    for (const path of paths) setFrozen(layout, path, false);
    thawed.abort(exceeded(msMax));
  });
  ended.catch(() => undefined);
  guard.stdin?.on('error', () => undefined);
  try {
    if (guard.stdout !== null) await once(guard.stdout, 'data', { signal: thawed.signal });
    while (!paths.every((path) => hasFrozen(layout, path))) await realClock.sleep(pollMs, thawed.signal);
    await work(thawed.signal);
  } catch (error) {
    thawed.signal.throwIfAborted();
    throw error;
  } finally {
    guard.stdin?.end();
    await ended;
  }
  // Only the guard knows whether the work ended before the thaw.
  if ((await ended).code !== 0) throw exceeded(msMax);
  return { timeMs, pauseMs: Math.round(realClock.monotonicMs() - beganMs) };
}

function exceeded(msMax: number): AppError {
  const limit = formatDuration(BigInt(Math.round(msMax)) * 1_000_000n);
  return new AppError({
    code: 'ENGINE_PAUSE_EXCEEDED',
    message: `the copy needs a pause of more than ${limit}, so the containers were resumed without it`,
    hint: 'allow a longer pause; if the files are large rather than many, a data directory on XFS or btrfs helps',
  });
}

function refuseKernel(): never {
  throw new AppError({
    code: 'ENGINE_UNSUPPORTED',
    message: "containers can't be paused for a copy: the kernel has no freezer for control groups",
  });
}
