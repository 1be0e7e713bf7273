import type { ProjectBackup } from '../../../api/app-backups.ts';
import { humanDuration } from '../../../base/units.ts';
import type { CliContext } from '../../context.ts';
import { pauseBefore } from '../../pause.ts';

/** Shows what a restore will replace, and gives its user the time to press Ctrl-C. */
export async function pauseBeforeRestore(
  context: CliContext,
  project: string,
  backup: ProjectBackup,
): Promise<void> {
  const { machine } = await context.daemon();
  const age = humanDuration((context.nowMs() - backup.timeMs) / 1000).toLowerCase();
  await context.err.write(
    `${project} on ${machine?.title ?? 'this machine'} gets the data of backup ${backup.id}, from ${age} ago.\n`,
  );
  await pauseBefore(context, 'The restore');
}

/** Finds the named backup, or else the newest complete one of this cluster. In: the backups, newest first. */
export function likelyBackup(
  all: readonly ProjectBackup[],
  snapshot: string | undefined,
): ProjectBackup | undefined {
  if (snapshot !== undefined)
    return all.find(({ id }) => id.startsWith(snapshot) || snapshot.startsWith(id));
  const own = ownOrAll(all);
  return own.find((one) => one.isPartial !== true) ?? own[0];
}

/** The backups of this cluster, or all if it has made none. */
export function ownOrAll(all: readonly ProjectBackup[]): readonly ProjectBackup[] {
  return all.some((one) => one.isOwn) ? all.filter((one) => one.isOwn) : all;
}
