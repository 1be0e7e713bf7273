import { readFileSync, writeFileSync } from 'node:fs';
import { readIfThere } from './cgroup.ts';
import { errorName } from './libc.ts';

const file = '/proc/self/oom_score_adj';

/**
 * How likely the OOM killer chooses this process and its future children: from -1000 (never) to 1000 (first).
 */
export function oomScoreAdj(): number {
  return Number(readFileSync(file, 'utf8'));
}

/** Returns false if this process may not lower its score. */
export function setOomScoreAdj(score: number): boolean {
  try {
    writeFileSync(file, String(score));
    return true;
  } catch (error) {
    if (errorName(error) === 'EACCES' || errorName(error) === 'EPERM' || errorName(error) === 'EROFS')
      return false;
    throw error;
  }
}

/** null if the process is gone. */
export function oomScoreAdjOf(pid: number): number | null {
  const text = readIfThere(`/proc/${pid}/oom_score_adj`);
  return text === null ? null : Number(text);
}

/** Does nothing if the process is gone, or may not get this score. */
export function setOomScoreAdjOf(pid: number, score: number): void {
  try {
    writeFileSync(`/proc/${pid}/oom_score_adj`, String(score));
  } catch (error) {
    if (!['ENOENT', 'ESRCH', 'EACCES', 'EPERM', 'EROFS'].includes(errorName(error) ?? '')) throw error;
  }
}

/** Starts a process with another score, which it inherits. */
export function withOomScoreAdj<T>(score: number, start: () => T): T {
  const own = oomScoreAdj();
  if (own === score || !setOomScoreAdj(score)) return start();
  try {
    return start();
  } finally {
    setOomScoreAdj(own);
  }
}
