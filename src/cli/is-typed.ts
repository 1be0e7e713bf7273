import type { CliContext } from './context.ts';

/** Whether a person has typed this command at a terminal, and so can answer a question that they don't expect. */
export function isTyped({ env, stdin, isStartedByScript }: CliContext): boolean {
  return stdin.isTTY && !env['CI'] && isStartedByScript?.() !== true;
}

/** An interactive shell gives each command a process group of its own. A script keeps its commands in its group. */
export function isInGroupOfParent(): boolean {
  try {
    return !process.kill(-process.pid, 0);
  } catch {
    return true;
  }
}
