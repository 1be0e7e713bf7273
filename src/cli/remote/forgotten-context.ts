import { type CliContext, ExitWith } from '../context.ts';
import { isTyped } from '../is-typed.ts';
import { confirm } from '../prompt.ts';
import { isMachineGiven } from './contexts.ts';

/** Whether a user at a terminal may have forgotten which machine the command goes to. */
export function mayBeForgotten(context: CliContext): boolean {
  const { env, out, err, isCalledDocker } = context;
  return !isMachineGiven(env) && isCalledDocker !== true && out.isTty && err.isTty && isTyped(context);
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
