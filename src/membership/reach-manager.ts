import { AppError, isAppError } from '../base/app-error.ts';
import { type Clock, timeout } from '../base/clock.ts';
import { askLeader } from './ask-leader.ts';

/** An address that has never worked must not hold up the search for the leader for long. */
const otherMsMax = 2_000;
const headStartMs = 750;

/**
 * Asks one manager at the first of its addresses, and at the others if nothing answers there. The call may be made
 * several times. `onAnswer` gets the address at which the manager has answered, even with an error.
 * Errors: the manager's; if it is silent everywhere, that of its first address.
 */
export async function reachManager<T>(options: {
  readonly addresses: readonly string[];
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  readonly ask: (address: string, ended: AbortSignal) => Promise<T>;
  readonly onAnswer?: (address: string) => void;
}): Promise<T> {
  const { addresses, clock, signal, onAnswer } = options;
  const silence = new AppError({ code: 'WIRE_NO_MANAGER', message: 'the manager did not respond' });
  let firstError: unknown = silence;
  const ask = async (address: string, ended: AbortSignal) => {
    const isFirst = address === addresses[0];
    if (!isFirst && firstError === silence) await clock.sleep(headStartMs, ended);
    using late = timeout(clock, otherMsMax, () => silence);
    const answer = options.ask(address, isFirst ? ended : AbortSignal.any([ended, late]));
    await answer.catch((error: unknown) => {
      // Also WIRE_NOT_TRUSTED: in this node's own network, a private address may belong to a stranger.
      if (isAppError(error) && !error.code.startsWith('WIRE_')) return;
      if (isFirst) firstError = error;
      throw silence;
    });
    return { address, answer };
  };
  const found = await askLeader({ managers: () => addresses, clock, signal, ask, nextIf: 'slow' }).catch(
    () => Promise.reject(firstError),
  );
  onAnswer?.(found.address);
  return found.answer;
}
