import { maskSecrets } from '../../cluster/decide/revisions/hidden-secrets.ts';
import { servicesUsing } from '../../cluster/decide/users.ts';
import { allOf, type View } from '../../cluster/state/view.ts';
import type { BackupPlan, Run } from '../../model/schedules/schedules.ts';

/** One run of a schedule, for the action that makes its backup. */
export type BackupRun = {
  readonly name: string;
  readonly plan: BackupPlan;
  readonly trigger: Run['trigger'] | 'interval';
  /** Gets the time of a frequent backup, without its waits for other operations and its removal of old backups. */
  readonly onSaved?: ((costMs: number) => void) | undefined;
};

/** Makes one backup, and removes old ones. Out: what it has made. */
export type PerformBackup = (run: BackupRun, signal: AbortSignal) => Promise<string>;

export const backupMsMax: number = 12 * 60 * 60_000;
export const messageLengthMax = 1_000;
export const interruptedText = 'it was interrupted: the leader has changed, or its daemon has restarted';

/** The result of a run quotes what its check or its dump has printed. */
export function withoutSecrets(view: View, { source }: BackupPlan, message: string): string {
  if (!('name' in source)) return message;
  const volumeIds = allOf(view, 'volume').flatMap(({ id, name }) => (name === source.name ? id : []));
  const users = volumeIds
    .flatMap((id) => servicesUsing(view, 'volumes', id))
    .map((one) => one.projectName);
  const projects = source.kind === 'application' ? [source.name] : [...new Set(users)];
  return projects.reduce((shown, projectName) => maskSecrets(view, projectName, shown), message);
}
