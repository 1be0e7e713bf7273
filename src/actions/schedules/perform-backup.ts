import { basename } from 'node:path';
import { backUpStoreToRepository } from '../../api/app-backups.ts';
import { backupStore } from '../../api/store.ts';
import { isAppError, messageOf } from '../../base/app-error.ts';
import { counted, humanSize } from '../../base/units.ts';
import { type BackupReport, clusterOfBackup } from '../../manager/store/ops/backup.ts';
import { dueShares } from '../../model/backups/read-back.ts';
import {
  lastBackupRecords,
  lossRecords,
  type ReadBack,
  rememberedLosses,
  type SuspectedLoss,
  upkeepRecords,
} from '../../model/backups/records.ts';
import { decideRetention, type Keeping, type SizedBackup } from '../../model/backups/retention.ts';
import { supports } from '../../model/node-version.ts';
import { type BackupPlan, backupRecords } from '../../model/schedules/schedules.ts';
import { fileFacts, listDir, removeFile } from '../../os/files.ts';
import { backUpApplication } from '../app-backups/backup.ts';
import { ask } from '../data-steps/backup-steps.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import type { Dispatch } from '../dispatch.ts';
import { createNode } from '../node.ts';
import { backUp } from '../volume-data/backup.ts';
import { type Command, unattended } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import type { BackupRun } from '../../manager/schedules/backup-run.ts';

const dayMs = 24 * 60 * 60_000;
/** What follows the schedule's name in the name of a file. */
const stampPattern = /^-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)\d{5}Z\.backup$/;

/** One run of a schedule: the backup, the removal of old ones, and the check of the repository. */
export async function performBackup(
  context: ManagerContext & { readonly dispatch: Dispatch },
  run: BackupRun,
  signal: AbortSignal,
): Promise<string> {
  const { nodeId, facts, clock, schedules, dispatch } = context;
  const {
    name,
    plan: { source, keep, everyMs, skipsReadBack = false, skipsWeekly = false },
  } = run;
  const backups = await schedules.backups();
  const frequent =
    everyMs === undefined
      ? undefined
      : { isDaily: isDailyRun(context, run), everyMs, onSaved: run.onSaved };
  if (frequent?.isDaily === true) await backups.noteUpkeep(name, { dailyMs: undefined });
  const notes: string[] = [];
  const warn = (warning: string): void => void notes.push(warning);
  const caller: Caller = { via: 'socket', nodeId, peer: null, token: null, onNode: null, signal, warn };
  const here = createNode(
    { id: nodeId, hostname: facts.hostname, isHere: true },
    (operation, { body, ...parameters }: { readonly body?: unknown }) =>
      dispatch(operation, async () => ({ parameters, body }), caller),
  );
  const series = { name, keep, ...(skipsWeekly && { skipsWeekly }) };
  if (source.kind === 'store') {
    const stamp = new Date(clock.nowMs()).toISOString().replaceAll(/[-:.]/g, '');
    const file = `${name}-${stamp}.backup`;
    const made = await here.call(backupStore, { body: { path: `${source.dir}/${file}` } }, signal);
    const { path } = made;
    const openLosses = rememberedLosses(context.queries.record(lossRecords, name)?.value);
    await backups.noteLosses(
      name,
      await removeOldFiles(source.dir, { ...series, openLosses, made, warn }),
    );
    return [`${path} on ${facts.hostname}`, ...notes].join('; ');
  }
  const command: Command = {
    ...(await unattended(context, signal)),
    report: (event) => {
      if (event.kind === 'warning') warn(event.message);
      if (event.kind !== 'progress' || !['Waiting', 'Ended'].includes(event.text)) return;
      const wait = event.status === 'done' ? undefined : `waiting: ${event.details ?? event.id}`;
      backups.noteWait(run, wait).catch((error: unknown) => warn(messageOf(error)));
    },
  };
  let made: string;
  if (source.kind === 'store-snapshot') {
    const body = { repository: source.repository, series };
    const { snapshot, sizeBytes, warnings } = await here.call(backUpStoreToRepository, { body }, signal);
    warnings.forEach(warn);
    made = `${snapshot} (${humanSize(sizeBytes)})`;
  } else {
    const { kind, name: subject, ...given } = source;
    made =
      kind === 'volume'
        ? await backUp(command, subject, { ...given, series })
        : (await backUpApplication(command, { ...given, series, frequent, project: subject })).text;
  }
  if (frequent?.isDaily === false) {
    if (run.trigger === 'manual') warn('the daily checks have passed within the last day');
    return [`saved as snapshot ${made}`, ...notes].join('; ');
  }
  const wasDamaged = context.queries.record(upkeepRecords, name)?.value.readBack?.damage !== undefined;
  const readBack =
    skipsReadBack && !wasDamaged ? undefined : await checkRepository(command, name, source);
  await backups.noteUpkeep(name, { readBack });
  if (readBack?.damage !== undefined) {
    await shareDamage(context, source.repository, readBack);
    throw backupFailure(
      `saved as snapshot ${made}, but the repository is damaged (see flotilla status): ${readBack.damage}`,
    );
  }
  if (source.kind === 'application' && source.rehearsal !== undefined) {
    const { rehearseRestore } = await import('../app-backups/rehearse.ts');
    const wanted = {
      ...source.rehearsal,
      from: source.name,
      schedule: name,
      repository: source.repository,
    };
    const isProved = await rehearseRestore(command, wanted, caller).catch((error: unknown) => {
      // This is final, because further attempts would push out good backups with ones that don't restore.
      throw backupFailure(
        `saved as snapshot ${made}, but its rehearsal has failed: ${messageOf(error)}`,
      );
    });
    warn(
      isProved
        ? 'its restore was rehearsed'
        : 'a copy of the application has started, but the backup has no data, or lacks some',
    );
  }
  if (frequent !== undefined) await backups.noteUpkeep(name, { dailyMs: clock.nowMs() });
  return [`saved as snapshot ${made}`, ...notes].join('; ');
}

/**
 * Whether a run of a frequent schedule prunes, reads back and rehearses. A manual run does that unless these steps have
 * passed within the last day.
 */
function isDailyRun({ queries, clock }: ManagerContext, { name, trigger }: BackupRun): boolean {
  if (trigger !== 'manual') return trigger === 'schedule';
  const { dailyMs = 0, removalFailure, readBack } = queries.record(upkeepRecords, name)?.value ?? {};
  return Math.abs(clock.nowMs() - dailyMs) > dayMs || (removalFailure ?? readBack?.damage) !== undefined;
}

/** Damage concerns every schedule with this repository, and voids the proofs of their restores. */
function shareDamage(
  { queries, records }: ManagerContext,
  repository: Readonly<Record<string, string>>,
  readBack: ReadBack,
): Promise<void> {
  return records.edit((table) => {
    const applications = new Set<string>();
    for (const { key, value } of queries.records(backupRecords)) {
      const { source } = value.plan;
      if (
        source.kind === 'store' ||
        source.repository['RESTIC_REPOSITORY'] !== repository['RESTIC_REPOSITORY']
      )
        continue;
      table.put(upkeepRecords, key, { ...table.get(upkeepRecords, key), readBack });
      if (source.kind === 'application') applications.add(source.name);
    }
    for (const name of applications) table.remove(lastBackupRecords, `proved/${name}`);
  });
}

/** Reads back what is due. A run by hand always reads a share. */
async function checkRepository(
  command: Command,
  name: string,
  source: Exclude<BackupPlan['source'], { readonly kind: 'store' }>,
): Promise<ReadBack | undefined> {
  const {
    context: { queries, clock, node: nodeOf },
    holds,
    signal,
  } = command;
  const [last, nowMs] = [queries.record(upkeepRecords, name)?.value.readBack, clock.nowMs()];
  const run = queries.record(backupRecords, name)?.value.runs.find((one) => one.state === 'running');
  const isDue =
    run?.trigger === 'manual' || last?.damage !== undefined || dueShares(last, nowMs).count > 0;
  // Only the node of a volume has to reach its repository.
  const node = nodeOf(source.kind === 'volume' ? holds.volume(source.name).nodeId : null);
  if (!isDue || !supports(queries.get('node', node.id), 'readBack')) return last;
  try {
    return (await ask(command, node, { kind: 'check', repository: source.repository, last, nowMs }))
      .readBack;
  } catch (error) {
    if (!isAppError(error) || signal.aborted) throw error;
    const message = `the repository could not be checked, so the next run does that: ${error.message}`;
    command.report({ kind: 'warning', code: error.code, message });
    return last;
  }
}

/** Removes the files that a schedule no longer keeps, but not those of other installations. */
async function removeOldFiles(
  dir: string,
  {
    name,
    made,
    warn,
    ...keeping
  }: Omit<Keeping, 'newestId'> & {
    readonly name: string;
    readonly made: Pick<BackupReport, 'path' | 'clusterId'>;
    readonly warn: (warning: string) => void;
  },
): Promise<readonly SuspectedLoss[]> {
  const files = (await listDir(dir))
    .filter((one) => one.startsWith(name) && stampPattern.test(one.slice(name.length)))
    .filter((one) => isBackupOf(`${dir}/${one}`, made.clusterId));
  const all: SizedBackup[] = [];
  for (const id of files.sort())
    all.push({
      id,
      timeMs: Date.parse(id.slice(name.length).replace(stampPattern, '$1-$2-$3T$4:$5:00Z')),
      parts: [{ name: 'the store', sizeBytes: (await fileFacts(`${dir}/${id}`))?.sizeBytes ?? 0 }],
    });
  const { expired, kept, losses } = decideRetention(all, { ...keeping, newestId: basename(made.path) });
  for (const [reason, ids] of kept) warn(`kept ${counted(ids.length, 'older file')}, because ${reason}`);
  for (const id of expired) await removeFile(`${dir}/${id}`);
  return losses;
}

function isBackupOf(path: string, clusterId: string): boolean {
  try {
    return clusterOfBackup(path) === clusterId;
  } catch (error) {
    // Nobody can tell whose it is.
    if (isAppError(error)) return false;
    throw error;
  }
}
