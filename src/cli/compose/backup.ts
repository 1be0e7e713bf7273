import {
  backUpProject,
  listProjectBackups,
  restoreProject,
  type ProjectBackup,
} from '../../api/app-backups.ts';
import { humanSize } from '../../base/units.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { followRestore } from '../commands/backups/follow-restore.ts';
import { followData, given, pauseOf, repositoryOf } from '../commands/backups/volume-data.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { plainText } from '../print/plain-text.ts';
import { formatTable } from '../print/table.ts';
import { type ComposeFlags, dryRunOf } from './flags.ts';
import { usage } from './options.ts';
import { projectNameOf } from './project-name.ts';
import { likelyBackup, pauseBeforeRestore } from '../commands/backups/restore-pause.ts';
import { backupAt, restoreTimeOf } from '../commands/backups/backup-at.ts';

type Options = Readonly<Record<string, unknown>>;

export async function backup(context: CliContext, flags: ComposeFlags, options: Options): Promise<void> {
  const { name: project } = await projectNameOf(context, flags);
  const body = {
    ...(await repositoryOf(options, context)),
    isToCreate: options['init'] === true,
    ...(options['allImages'] === true && { hasAllImages: true }),
    ...pauseOf(options),
  };
  await followData(
    context,
    'backup',
    (client, signal) => client.events(backUpProject, { project, body }, signal),
    flags,
  );
}

export async function restore(
  context: CliContext,
  flags: ComposeFlags,
  options: Options,
): Promise<void> {
  const { name: project } = await projectNameOf(context, flags);
  const chosen = {
    ...given(options, { from: 'from', snapshot: 'snapshot' }),
    ...('dryRun' in dryRunOf(flags) && { isDryRun: true }),
    ...(options['dataOnly'] === true && { isDataOnly: true }),
    ...(options['isolated'] === true && { isIsolated: true }),
    ...(Array.isArray(options['load']) && { loads: options['load'].map(String) }),
  };
  const isToGiveUp = options['giveUp'] === true;
  const atMs = restoreTimeOf(options, context.nowMs());
  if (isToGiveUp && (Object.keys(chosen).length > 0 || atMs !== null))
    throw usage('--give-up restores nothing, so it takes no other flag of a restore');
  const repository = isToGiveUp ? {} : await repositoryOf(options, context);
  const { from = project } = chosen;
  const list = async (): Promise<readonly ProjectBackup[]> =>
    (await context.daemon()).call(listProjectBackups, { project: from, body: repository });
  const dated = atMs === null ? undefined : backupAt(await list(), atMs, from);
  const body = isToGiveUp
    ? { isToGiveUp }
    : { ...repository, ...chosen, ...(dated && { snapshot: dated.id }) };
  if (options['pauses'] === true && context.err.isTty && !isToGiveUp && chosen.isDryRun !== true) {
    const found = dated ?? likelyBackup(await list(), chosen.snapshot);
    if (found !== undefined) await pauseBeforeRestore(context, project, found);
  }
  const call = (client: ApiClient, signal: AbortSignal): AsyncIterable<ChangeEvent> =>
    client.events(restoreProject, { project, body }, signal);
  if (isToGiveUp) return followData(context, 'restore', call, flags);
  await followRestore(context, {
    call,
    cancel: (client, signal) =>
      client.events(restoreProject, { project, body: { isToCancel: true } }, signal),
    id: `Application ${project}`,
    subject: project,
    unknown:
      `the daemon is still undoing or finishing the restore. \`flotilla compose -p ${project} ps\` shows when ` +
      `${project} runs again. If \`flotilla volume ls --all-nodes\` then lists new volumes NAME.replaced-DATE-ID, ` +
      `those have the former data, and ${project} has the restored data`,
    flags,
  });
}

export async function backups(
  context: CliContext,
  flags: ComposeFlags,
  options: Options,
): Promise<void> {
  const { format } = options;
  if (format !== 'table' && format !== 'json')
    throw usage(`--format takes table or json, not "${String(format)}"`);
  const { name: project } = await projectNameOf(context, flags);
  const body = await repositoryOf(options, context);
  const found = await (await context.daemon()).call(listProjectBackups, { project, body });
  if (format === 'json') return context.out.write(`${JSON.stringify(found)}\n`);
  const rows = found.map((one) => [
    one.id,
    `${new Date(one.timeMs).toISOString().slice(0, 19)}Z`,
    String(one.revision),
    humanSize(one.sizeBytes) + (one.isPartial === true ? ' (partial)' : ''),
    plainText(one.schedule ?? ''),
    one.isOwn ? 'this cluster' : 'another cluster',
  ]);
  await context.out.write(
    formatTable(['SNAPSHOT', 'TIME', 'REVISION', 'SIZE', 'SCHEDULE', 'MADE BY'], rows),
  );
}
