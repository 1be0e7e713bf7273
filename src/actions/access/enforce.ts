import type { Operation } from '../../api/operation.ts';
import type { User } from '../../model/access/user.ts';
import type { Input } from '../action.ts';
import type { Context } from '../context.ts';
import { tooWeak } from './access.ts';
import type { AuditedCall } from './audited-call.ts';
import { confine } from '../confine/requests.ts';
import { onlyListedFields } from './listed-fields.ts';
import { errorWithoutOthers, withoutOthers } from './other-names.ts';
import { allRules } from './rules/all.ts';
import { Scope } from './scope.ts';

/** What a user gets to see of a response, of an event of a stream (null: nothing), and of an error. */
export type Screen = {
  readonly show: (value: unknown) => unknown;
  readonly explain: (error: unknown) => unknown;
};

type Call = { readonly operation: Operation; readonly input: Input; readonly user: User };

const rules = new Map(allRules.map((one) => [one.operation, one]));

/**
 * Applies the rule of an operation to the call of a viewer or a deployer. Without a rule, it is refused. Out: the input
 * with the objects that were checked. Errors: DAEMON_NOT_PERMITTED; for what others own, that it does not exist.
 */
export async function enforce(
  context: Context,
  { operation, input: given, user }: Call,
  entry: Pick<AuditedCall, 'found'>,
): Promise<{ readonly input: Input; readonly screen: Screen }> {
  const rule = rules.get(operation);
  const needed = rule?.role ?? 'admin';
  if (rule === undefined || (needed !== 'viewer' && needed !== user.role)) throw tooWeak(user, needed);
  const scope = new Scope({ context, user, isChange: operation.permission !== 'read', entry });
  const input = { ...given, ...(await rule.check?.(given, scope)) };
  if (user.role === 'deployer') await confine(context, operation, input, user);
  const hasSentences = operation.response.kind !== 'bytes';
  const show = async (value: unknown): Promise<unknown> => {
    const shown = rule.show === undefined ? value : await rule.show(value, scope);
    if (!hasSentences) return shown;
    return withoutOthers(scope.isViewer ? onlyListedFields(operation, shown) : shown, scope);
  };
  return { input, screen: { show, explain: (error) => errorWithoutOthers(error, scope) } };
}
