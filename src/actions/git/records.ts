import { sha256Hex } from '../../base/sha256.ts';
import { type GitSettings, gitSettings } from '../../api/git.ts';
import { AppError } from '../../base/app-error.ts';
import { listOf, object, optional, text } from '../../base/shape.ts';
import type { RecordTable } from '../../manager/records.ts';
import { parentInName } from '../../model/confine/names.ts';
import { type Preview, previewRecords } from '../../model/git-previews.ts';
import {
  type GitRun,
  pauseRecords,
  runRecords,
  type RunRequest,
  withRequest,
  withRollback,
} from '../../model/git.ts';
import { type Collection, collection } from '../../model/record.ts';
import type { Queries } from '../../manager/queries.ts';
import { workingRevision } from '../../cluster/decide/releases/begin-release.ts';
import { changedOptionRecords } from '../../model/app-options.ts';
import { followedTagRecords } from './followed-tag.ts';
import { type CodeOrigin, codeOrigin } from '../../model/code-origin.ts';
import { baseImageRecords } from '../../model/base-images.ts';

/** `id` tells it from an earlier source with the same name. */
export type StoredSource = {
  readonly id: string;
  readonly settings: GitSettings;
  readonly publicKey?: string | undefined;
  /** From the first connection by ssh. */
  readonly knownHosts?: string | undefined;
};

// All by project, except for the logs.
export const sourceRecords: Collection<StoredSource> = collection(
  'git-sources',
  object({
    id: text,
    settings: gitSettings,
    publicKey: optional(text),
    knownHosts: optional(text),
  }),
);
/** The applications that `flotilla deploy` has sent, with the settings that count without a repository. */
export const uploadRecords: Collection<StoredSource> = collection('upload-sources', sourceRecords.shape);
/** The repository that the uploads of a source have come from. */
export const originRecords: Collection<{ readonly sourceId: string; readonly origin: CodeOrigin }> =
  collection('upload-origins', object({ sourceId: text, origin: codeOrigin }));
/** The paths that `flotilla deploy` sends although Git ignores them. */
export const includedRecords: Collection<readonly string[]> = collection(
  'upload-includes',
  listOf(text),
);
export const deliveryRecords: Collection<readonly string[]> = collection('git-deliveries', listOf(text));
/** The IDs of the images that runs have built. */
export const imageRecords: Collection<readonly string[]> = collection('git-images', listOf(text));
/** The generated compose file, in base64, that an application had at its last `down`. */
export const generatedFileRecords: Collection<string> = collection('generated-files', text);
export const logRecords: Collection<string> = collection('git-logs', text);

/** What the runs of an application deploy: its repository, or for a preview, a branch of its parent's repository. */
export function gitSourceIn(table: Pick<RecordTable, 'get'>, project: string): StoredSource | null {
  const preview = table.get(previewRecords, project);
  if (preview === null) return table.get(sourceRecords, project);
  const source = table.get(sourceRecords, parentInName(project) ?? '');
  if (source === null || preview.isRemoving) return null;
  // The watcher of the previews looks for the commits of all branches at once.
  const own = {
    branch: preview.branch,
    tags: '',
    pollMs: 0,
    hasWebhook: true,
    pushesImages: false,
    trialMs: 0,
  };
  return { ...source, id: preview.id, settings: { ...source.settings, ...own } };
}

export function gitSourceOf(queries: Pick<Queries, 'record'>, project: string): StoredSource | null {
  return gitSourceIn(tableOf(queries), project);
}

export function tableOf(queries: Pick<Queries, 'record'>): Pick<RecordTable, 'get'> {
  return { get: (of, key) => queries.record(of, key)?.value ?? null };
}

/** The source of one run. An upload has the settings of the repository, if there is one, so that both deploy alike. */
export function sourceOfRun(
  table: Pick<RecordTable, 'get'>,
  project: string,
  run: GitRun,
): StoredSource | null {
  const repository = gitSourceIn(table, project);
  if (run.upload === undefined) return repository;
  const own = table.get(uploadRecords, project);
  return own && { id: own.id, settings: (repository ?? own).settings };
}

/** Errors: DAEMON_GIT_NOT_FOUND if the application has neither a repository nor uploads. */
export function requireRuns(table: Pick<RecordTable, 'get'>, project: string): void {
  found(gitSourceIn(table, project) ?? table.get(uploadRecords, project), project);
}

/** Changes with each setting of a repository, and shows none of its secrets. */
export function keyOfSource(project: string, source: StoredSource): string {
  return `${project} ${sha256Hex(JSON.stringify(source))}`;
}

/** Those of one repository, the oldest first. */
export function previewsOf(queries: Pick<Queries, 'records'>, project: string): Preview[] {
  return queries
    .records(previewRecords)
    .flatMap(({ key, value }) => (parentInName(key) === project ? [value] : []))
    .sort((a, b) => a.createdMs - b.createdMs);
}

/** Removes everything that is kept about the runs of an application. */
export function forgetRuns(table: RecordTable, project: string): void {
  forgetPushes(table, project);
  for (const one of [
    uploadRecords,
    originRecords,
    includedRecords,
    baseImageRecords,
    changedOptionRecords,
    generatedFileRecords,
  ])
    table.remove(one, project);
}

/** Removes the runs and what only a repository needs. The records that `flotilla deploy` needs stay. */
export function forgetPushes(table: RecordTable, project: string): void {
  for (const run of table.get(runRecords, project) ?? []) table.remove(logRecords, logKey(project, run));
  for (const one of [runRecords, deliveryRecords, imageRecords, pauseRecords, followedTagRecords])
    table.remove(one, project);
}

export function logKey(project: string, { number }: Pick<GitRun, 'number'>): string {
  return `${project}/${number}`;
}

/** Returns the number of the run that will serve the request. */
export function requestRun(table: RecordTable, project: string, request: RunRequest): number {
  const before = table.get(runRecords, project) ?? [];
  const runs = withRequest(before, request);
  for (const old of before.filter(({ number }) => !runs.some((one) => one.number === number)))
    table.remove(logRecords, logKey(project, old));
  table.put(runRecords, project, runs);
  return runs[0]?.number ?? 0;
}

/** The runs of a repository as people see them. */
export function shownRuns(queries: Queries, project: string): readonly GitRun[] {
  return withRollback(
    queries.record(runRecords, project)?.value ?? [],
    workingRevision(queries.view(), project),
  );
}

export function found<Value>(source: Value | null | undefined, project: string): Value {
  if (source != null) return source;
  throw new AppError({
    code: 'DAEMON_GIT_NOT_FOUND',
    message: `no repository deploys ${project}`,
    hint: 'flotilla git ls',
  });
}
