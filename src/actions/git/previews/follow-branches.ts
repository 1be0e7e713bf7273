import { randomId } from '../../../base/ids.ts';
import type { RecordTable } from '../../../manager/records.ts';
import { previewProjectOf } from '../../../model/confine/names.ts';
import { pauseRecords, requestAfterPoll, runRecords } from '../../../model/git.ts';
import { matchesName } from '../../../model/git-names.ts';
import { planPreviews } from './plan-previews.ts';
import { clusterPreviewsMax, previewRecords, previewsUsual } from '../../../model/git-previews.ts';
import { previewsOf, requestRun, sourceRecords, type StoredSource } from '../records.ts';
import type { Branches } from '../remote.ts';
import { defaultDirOf } from '../../confine/own-dir.ts';
import type { Context } from '../../context.ts';

type Found = Branches & { readonly project: string; readonly source: StoredSource };

/**
 * Makes the previews of a repository match its branches, and requests a run for each that has a new commit.
 * Returns the branches for which there is no room.
 */
export function followBranches(
  table: RecordTable,
  { queries, clock, random, daemon }: Pick<Context, 'queries' | 'clock' | 'random' | 'daemon'>,
  { project, source: { settings }, commits, defaultBranch }: Found,
): readonly string[] {
  const { previews: patterns = [], previewDomain = '', previewsMax = previewsUsual } = settings;
  const wanted = [...commits.keys()].filter(
    (one) => one !== (settings.branch || defaultBranch) && matchesName(patterns, one),
  );
  const present = previewsOf(queries, project);
  const elsewhere = queries.records(previewRecords).length - present.length;
  const room = Math.min(previewsMax, Math.max(present.length, clusterPreviewsMax - elsewhere));
  // A preview is removed with its data, so it never takes over an application that has its name.
  const isTaken = (label: string): boolean => {
    const name = previewProjectOf(project, label);
    return (
      queries.get('project', name) !== null ||
      queries.all('volume').some((one) => one.projectName === name) ||
      table.get(sourceRecords, name) !== null
    );
  };
  const plan = planPreviews(present, wanted, { room, isTaken });
  const createdMs = clock.nowMs();
  const hostOf = (label: string): string => (previewDomain === '' ? '' : `${label}.${previewDomain}`);
  for (const one of plan.added) {
    const name = previewProjectOf(project, one.label);
    const preview = { ...one, id: randomId(random), host: hostOf(one.label), createdMs };
    table.put(previewRecords, name, {
      ...preview,
      isRemoving: false,
      dir: defaultDirOf({ daemon }, name),
    });
    requestRun(table, name, { trigger: 'add', commit: commits.get(one.branch), createdMs });
  }
  for (const one of present.filter(({ isRemoving }) => !isRemoving)) {
    const [name, host] = [previewProjectOf(project, one.label), hostOf(one.label)];
    if (plan.removed.includes(one)) table.put(previewRecords, name, { ...one, isRemoving: true });
    else if (table.get(pauseRecords, name) !== null) continue;
    else if (host !== one.host) {
      table.put(previewRecords, name, { ...one, host });
      requestRun(table, name, { trigger: 'update', createdMs });
    } else {
      const request = requestAfterPoll(table.get(runRecords, name) ?? [], commits.get(one.branch) ?? '');
      if (request !== null) requestRun(table, name, { ...request, createdMs });
    }
  }
  return plan.waiting;
}

/** Lists the branches whose previews these settings no longer allow. */
export function droppedPreviews(
  queries: Context['queries'],
  project: string,
  { previews: patterns = [], previewsMax: room = previewsUsual }: Found['source']['settings'],
): string[] {
  const present = previewsOf(queries, project).filter((one) => !one.isRemoving);
  const wanted = present.map((one) => one.branch).filter((one) => matchesName(patterns, one));
  return planPreviews(present, wanted, { room, isTaken: () => false }).removed.map((one) => one.branch);
}
