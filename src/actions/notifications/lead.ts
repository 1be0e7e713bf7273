import { notifier } from '../../manager/problems/notifier.ts';
import type { Controller, Term } from '../../manager/runner.ts';
import type { ManagerContext } from '../context.ts';
import { survey } from '../problems/survey.ts';
import { deliver } from './deliver.ts';

/** Tells the receivers about problems during one term. */
export function lead(context: ManagerContext, term: Term): Controller[] {
  return notifier(
    {
      ...context,
      problems: async () => (await survey(context)).problems,
      deliver: (receiver, delivery, signal) => deliver(context, { receiver, ...delivery }, signal),
    },
    term,
  );
}
