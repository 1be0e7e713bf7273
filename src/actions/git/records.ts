import { type GitSettings, gitRun, gitSettings } from '../../api/git.ts';
import { AppError } from '../../base/app-error.ts';
import { listOf, object, optional, text } from '../../base/shape.ts';
import type { RecordTable } from '../../manager/records.ts';
import { type GitRun, withRequest } from '../../model/git.ts';
import { type Collection, collection } from '../../model/record.ts';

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
export const runRecords: Collection<readonly GitRun[]> = collection('git-runs', listOf(gitRun));
export const deliveryRecords: Collection<readonly string[]> = collection('git-deliveries', listOf(text));
export const logRecords: Collection<string> = collection('git-logs', text);

export function logKey(project: string, { number }: Pick<GitRun, 'number'>): string {
  return `${project}/${number}`;
}

/** Returns the number of the run that will serve the request. */
export function requestRun(
  table: RecordTable,
  project: string,
  request: Parameters<typeof withRequest>[1],
): number {
  const before = table.get(runRecords, project) ?? [];
  const runs = withRequest(before, request);
  for (const old of before.filter(({ number }) => !runs.some((one) => one.number === number)))
    table.remove(logRecords, logKey(project, old));
  table.put(runRecords, project, runs);
  return runs[0]?.number ?? 0;
}

export function found<Value>(source: Value | null | undefined, project: string): Value {
  if (source != null) return source;
  throw new AppError({
    code: 'DAEMON_GIT_NOT_FOUND',
    message: `no repository deploys ${project}`,
    hint: 'flotilla git ls',
  });
}
