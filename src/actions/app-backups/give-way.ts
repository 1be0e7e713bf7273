import { runningMigration } from '../../cluster/schedules/frequent-runs.ts';
import { warn } from '../data-steps/backup-steps.ts';
import { type Command, lockFor } from '../data-steps/command.ts';
import { presentRevisionOf } from '../projects/sources.ts';
import { waitWhile } from './preconditions.ts';

/** The operation that has cancelled a backup takes the lock within this time. */
const yieldMs = 2_000;

/**
 * Makes a frequent backup while nothing changes the application. A deployment, a migration or a restore cancels it, and
 * it begins again afterwards.
 */
export async function givingWay<T>(
  command: Command,
  project: string,
  save: (own: Command) => Promise<T>,
): Promise<T> {
  const { queries, store, clock } = command.context;
  const migration = (): string | undefined => runningMigration(queries.view(), project, clock.nowMs());
  const isMigrating = (): boolean => migration() !== undefined;
  const revisionId = (): string | undefined => presentRevisionOf(queries, project)?.id;
  for (;;) {
    await waitWhile(command, `Migration in ${migration()}`, isMigrating);
    using lock = await lockFor(command, { operation: 'frequent backup', project });
    if (isMigrating()) continue;
    // Rollbacks and one-off containers take no lock.
    const [before, changed] = [revisionId(), new AbortController()];
    const unsubscribe = store.onCommit(() => {
      if (isMigrating() || revisionId() !== before) changed.abort();
    });
    const signal = AbortSignal.any([command.signal, lock.cancelled, changed.signal]);
    try {
      return await save({ ...command, signal });
    } catch (error) {
      if (command.signal.aborted || !signal.aborted) throw error;
      warn(command, `a change of ${project} cancelled the backup, which began again afterwards`);
    } finally {
      unsubscribe();
    }
    lock[Symbol.dispose]();
    await clock.sleep(yieldMs, command.signal);
  }
}
