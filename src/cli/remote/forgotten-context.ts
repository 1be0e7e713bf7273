import { type CliContext, ExitWith } from '../context.ts';
import { confirm } from '../prompt.ts';
import { isMachineGiven } from './contexts.ts';

/** Whether a user at a terminal may have forgotten which machine the command goes to. */
export function mayBeForgotten({ env, stdin, out, err, isCalledDocker }: CliContext): boolean {
  return !isMachineGiven(env) && isCalledDocker !== true && out.isTty && err.isTty && stdin.isTTY;
}

/**
 * Asks such a user before a change on another machine that is hard to undo. `change` is the beginning of the question.
 * With `isLinkIgnored`, it also asks for this machine.
 */
export async function confirmMachine(
  context: CliContext,
  change: string,
  { isLinkIgnored = false }: { readonly isLinkIgnored?: boolean } = {},
): Promise<void> {
  const { machine } = await context.daemon();
  if ((machine === undefined && !isLinkIgnored) || !mayBeForgotten(context)) return;
  if (!(await confirm(context, `${change} on ${machine?.title ?? 'this machine'}? [y/N] `)))
    throw new ExitWith(1);
}
