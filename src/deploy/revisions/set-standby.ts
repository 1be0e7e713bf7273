import { badRequest } from '../../base/bad-request.ts';
import { isRecord } from '../../base/record.ts';
import { usersOf } from '../../model/backups/backup-key.ts';
import { isWrittenData, pathOf } from '../../model/data/mount-kinds.ts';
import type { Extensions, Project } from '../../model/project.ts';
import { standbyKey, standbyProblem } from '../../model/standby/policy.ts';
import { edited, prune, textOf, valueAt } from '../../spec/print/edit-values.ts';
import { editableDocument } from '../../spec/print/editable-document.ts';
import type { Present } from './add-database.ts';

/** A volume, or a service with paths, by its place in a compose file. */
type Holder = { readonly path: readonly string[]; readonly declared: Extensions };

/** The override file with `x-standby` for all data that can have a copy. Errors: DAEMON_BAD_REQUEST. */
export function withStandby(
  keys: Readonly<Record<string, string>>,
  { projectName, text, project }: Present,
): string {
  const holders = project === null ? [] : holdersIn(project);
  if (holders.length === 0)
    throw badRequest(
      `${projectName} has no volume or path that can have a standby copy`,
      `flotilla status ${projectName}`,
    );
  // Data with equal settings is copied at one moment, so a new volume gets those of the others.
  const common = holders.map((one) => one.declared[standbyKey]).find(isRecord) ?? { every: '1m' };
  const edits = holders.map(({ path, declared: { [standbyKey]: own } }) => {
    const value: Record<string, unknown> = { ...(isRecord(own) ? own : common) };
    if (keys['failover'] === 'manual') delete value['failover_after'];
    return { path: [...path, standbyKey], value: { ...value, ...keys } };
  });
  return edited(text, edits);
}

/** The override file without `x-standby`. Errors: DAEMON_BAD_REQUEST if it has none. */
export function withoutStandby({ projectName, text }: Omit<Present, 'project'>): string {
  const document = editableDocument(text);
  const paths = ['volumes', 'services']
    .flatMap((top) => Object.keys(valueAt(document, [top]) ?? {}).map((key) => [top, key, standbyKey]))
    .filter((path) => document.hasIn(path));
  if (paths.length === 0)
    throw badRequest(
      `the override file of ${projectName} has no ${standbyKey}`,
      "if it is in the application's own compose file, remove it there",
    );
  for (const path of paths) {
    // This may be the only declaration of a volume.
    if (path[0] === 'volumes') document.deleteIn(path);
    else prune(document, path);
  }
  return textOf(document);
}

function holdersIn(project: Project): Holder[] {
  const volumes = Object.entries(project.volumes ?? {}).filter(
    ([key, volume]) =>
      usersOf(project, key).length > 0 && standbyProblem({ ...volume, [standbyKey]: {} }) === null,
  );
  const services = Object.entries(project.services).filter(([, { volumes: mounts = [] }]) =>
    mounts.some((one) => pathOf(one) !== null && isWrittenData(one)),
  );
  return [
    ...volumes.map(([key, declared]) => ({ path: ['volumes', key], declared })),
    ...services.map(([name, declared]) => ({ path: ['services', name], declared })),
  ];
}
