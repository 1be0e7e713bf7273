import { checked, libcFunction } from '../libc.ts';

const prctl = libcFunction('int prctl(int option, unsigned long value)');
const setParentDeathSignal = 1;
const sigkill = 9;

/**
 * Has the kernel kill this process when its parent ends, even if it is too busy to notice.
 * NOTE: the kernel forgets this when the process changes its user.
 */
export function dieWithParent(parentPid: number): void {
  checked('prctl', prctl(setParentDeathSignal, sigkill));
  if (process.ppid !== parentPid) process.kill(process.pid, 'SIGKILL');
}
