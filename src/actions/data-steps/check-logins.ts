import { isLeaving } from '../../cluster/decide/facts.ts';
import {
  type ChangedAccount,
  changedAccountsOf,
  formerPasswordFix,
} from '../../cluster/decide/harms/former-logins.ts';
import type { Login } from '../../cluster/decide/harms/logins.ts';
import { tasksOfService } from '../../cluster/state/view.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Command } from './command.ts';
import { tryLogin } from '../projects/harm-facts.ts';

/** How long a database server may take to start on its restored files. */
const startMsMax = 30_000;
const pauseMs = 500;

type Asking = Pick<Command, 'context' | 'signal' | 'report'>;

/**
 * Warns if a database of these tasks rejects its login, because either its files or its settings have gone back. It
 * only asks a database whose password has changed. It doesn't fail, because other volumes may have to be restored.
 */
export async function checkLogins(command: Asking, tasks: readonly TaskObject[]): Promise<void> {
  const { queries, clock } = command.context;
  const untilMs = clock.monotonicMs() + startMsMax;
  for (const service of queries
    .all('service')
    .filter(({ id }) => tasks.some((one) => one.serviceId === id)))
    for (const account of changedAccountsOf(queries.view(), service, { withGuesses: true }))
      await checkAccount(command, service, { ...account, untilMs });
}

async function checkAccount(
  { context, signal, report }: Asking,
  service: ServiceObject,
  { family, present, former, untilMs }: ChangedAccount & { readonly untilMs: number },
): Promise<void> {
  const { clock, queries } = context;
  const verdictOn = async (login: Login): Promise<string> => {
    const task = tasksOfService(queries.view(), service.id).find(
      (one) => !isLeaving(one) && one.status.state === 'running',
    );
    return task === undefined ? 'unclear' : tryLogin(context, { task, family, login }, signal);
  };
  let verdict = await verdictOn(present);
  while (verdict === 'unclear' && clock.monotonicMs() < untilMs) {
    await clock.sleep(pauseMs, signal);
    verdict = await verdictOn(present);
  }
  if (verdict !== 'rejected') return;
  for (const one of former) {
    if ((await verdictOn(one.login)) !== 'accepted') continue;
    return report({
      kind: 'warning',
      code: 'CLUSTER_LOCKED_OUT',
      message:
        `the database ${service.name} now rejects the password of ${present.user}, because its files ` +
        `have the password of revision ${one.revisionNumber}; ${formerPasswordFix(service, one)}`,
    });
  }
}
