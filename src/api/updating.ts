import { isAppError } from '../base/app-error.ts';
import type { Update } from '../model/kept-settings.ts';

export const olderLeaderWarning =
  'the leader is older than version 0.5, so this has reset the settings that it does not name, if there were any';

/** Makes a call that keeps what it doesn't name. Up to 0.4.0, a leader can only replace the whole object. */
export async function updating<Result>(
  call: (update: Update) => Promise<Result>,
  { reset, onReplaced }: { readonly reset: readonly string[]; readonly onReplaced?: () => unknown },
): Promise<Result> {
  try {
    return await call({ update: true, ...(reset.length > 0 && { reset }) });
  } catch (error) {
    if (!isAppError(error, 'DAEMON_NODE_OUTDATED') && !isAppError(error, 'DAEMON_UNKNOWN_KEY'))
      throw error;
  }
  const result = await call({});
  await onReplaced?.();
  return result;
}
