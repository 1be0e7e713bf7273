import { isWithin } from '../../base/absolute-path.ts';
import { isAppError } from '../../base/app-error.ts';
import { pathsOf } from '../../model/data/mount-kinds.ts';
import type { BackupPlan } from '../../model/schedules/schedules.ts';
import { archiveOf, listBackups } from '../app-backups/repository.ts';
import type { Command } from '../data-steps/command.ts';

type Source = Extract<BackupPlan['source'], { readonly kind: 'application' }>;

/**
 * The order of a recovery. Applications come first, because their backups also bring the volumes that have schedules
 * of their own. Each of them replaces the paths that it shares with others, so the newest backup comes last.
 */
export async function inRecoveryOrder<Schedule extends { readonly plan: BackupPlan }>(
  command: Command,
  schedules: readonly Schedule[],
): Promise<Schedule[]> {
  const sources = schedules.flatMap(({ plan: { source } }) =>
    source.kind === 'application' ? source : [],
  );
  const times = new Map<string, number>();
  for (const source of sources)
    if (!times.has(source.name) && sources.some((other) => sharePath(command, source.name, other.name)))
      times.set(source.name, await lastBackupMs(command, source));
  const rank = ({ plan: { source } }: Schedule): number =>
    source.kind === 'application' ? (times.get(source.name) ?? 0) : Number.MAX_SAFE_INTEGER;
  return schedules.toSorted((a, b) => rank(a) - rank(b));
}

function sharePath({ context: { queries } }: Command, project: string, other: string): boolean {
  const mounted = (name: string): string[] => queries.services(name).flatMap((one) => pathsOf(one.spec));
  const others = project === other ? [] : mounted(other);
  return mounted(project).some((path) =>
    others.some((one) => isWithin(one, path) || isWithin(path, one)),
  );
}

/** The restored store may be older than the backups. 0 if there is none to read, which the restore then reports. */
async function lastBackupMs(command: Command, { name, repository }: Source): Promise<number> {
  try {
    const backups = await listBackups(
      archiveOf(command, { project: name, given: repository, user: undefined }),
    );
    return backups.find((one) => one.isOwn && one.isPartial !== true)?.timeMs ?? 0;
  } catch (error) {
    if (!isAppError(error) || command.signal.aborted) throw error;
    return 0;
  }
}
