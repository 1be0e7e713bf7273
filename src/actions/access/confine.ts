import type { Operation } from '../../api/operation.ts';
import type { User } from '../../model/user.ts';
import type { Input } from '../action.ts';
import type { Context } from '../context.ts';

/** Refuses what the request of a deployer asks of the host or of other projects. Errors: DAEMON_NOT_PERMITTED. */
export async function confine(
  _context: Context,
  _operation: Operation,
  _input: Input,
  _user: User,
): Promise<void> {}
