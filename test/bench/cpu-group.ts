import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { runId } from './harness.ts';

/**
 * A control group that measures the CPU time of everything started in it, including processes that have
 * exited or were adopted by another parent.
 */
export type CpuGroup = {
  /** Adds a process; its children are added automatically. */
  readonly add: (pid: number) => void;
  readonly usedMs: () => number;
  readonly pids: () => readonly number[];
  /** Only an empty group can be removed. */
  readonly remove: () => void;
};

const isUnified = existsSync('/sys/fs/cgroup/cgroup.controllers');
const tree = isUnified ? '/sys/fs/cgroup' : '/sys/fs/cgroup/cpuacct';

/** Containers move to their own groups, so this measures the engine, not the application. */
export function makeCpuGroup(name: string): CpuGroup {
  const dir = `${tree}/flotilla-bench-${name}-${runId}`;
  mkdirSync(dir, { recursive: true });
  return {
    add: (pid) => writeFileSync(`${dir}/cgroup.procs`, String(pid)),
    usedMs: () => usedMsOf(dir),
    pids: () => (readFileSync(`${dir}/cgroup.procs`, 'utf8').match(/\d+/g) ?? []).map(Number),
    remove: () => {
      try {
        rmdirSync(dir);
      } catch {
        // A process that was started in it is still running.
      }
    },
  };
}

/** The directory of the group that counts the CPU time of a process. */
export function cpuGroupOf(pid: number): string {
  const pattern = isUnified ? /^0::(.*)$/m : /^\d+:[^:]*\bcpuacct\b[^:]*:(.*)$/m;
  return `${tree}${pattern.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1]}`;
}

export function usedMsOf(dir: string): number {
  if (!isUnified) return Number(readFileSync(`${dir}/cpuacct.usage`, 'utf8')) / 1e6;
  return Number(/^usage_usec (\d+)/m.exec(readFileSync(`${dir}/cpu.stat`, 'utf8'))?.[1]) / 1e3;
}
