import { type CliContext, ExitWith } from '../context.ts';
import { confirm } from '../prompt.ts';
import { isMachineGiven } from './contexts.ts';

/** Whether a user at a terminal may have forgotten an earlier `context use`. Only call it for another machine. */
export function mayBeForgotten({ env, stdin, out, err, isCalledDocker }: CliContext): boolean {
  return !isMachineGiven(env) && isCalledDocker !== true && out.isTty && err.isTty && stdin.isTTY;
}

/** Asks such a user before a change that is hard to undo. `change` is the beginning of the question. */
export async function confirmMachine(context: CliContext, change: string): Promise<void> {
  const { machine } = await context.daemon();
  if (machine === undefined || !mayBeForgotten(context)) return;
  if (!(await confirm(context, `${change} on ${machine.title}? [y/N] `))) throw new ExitWith(1);
}
