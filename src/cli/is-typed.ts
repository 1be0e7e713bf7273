import type { CliContext } from './context.ts';

/** Whether a person has typed this command at a terminal, and so can answer a question that they don't expect. */
export function isTyped({ env, stdin, isStartedByScript }: CliContext): boolean {
  return stdin.isTTY && !env['CI'] && isStartedByScript?.() !== true;
}

/** Whether this process has no process group of its own. An interactive shell gives it one, but a script doesn't. */
export function isInGroupOfParent(): boolean {
  try {
    return !process.kill(-process.pid, 0);
  } catch {
    return true;
  }
}
