import { AppError } from '../../base/app-error.ts';
import { officialTagOf } from '../../cluster/decide/harms/other-versions.ts';
import type { Hold } from '../../manager/holds.ts';
import { addedDatabaseOf } from '../../model/data/added-database.ts';
import { overrideEditSteps } from '../../model/revisions/override.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Command } from '../data-steps/command.ts';
import { readPostgresVersions } from '../projects/harm-facts.ts';

/**
 * Refuses to give an added PostgreSQL, or a healthy container of the official one, the files of another major version.
 * Call it when the node has received the files for the volume `name`. Errors: CLUSTER_DATABASE_VERSION.
 */
export async function checkVersion(
  { context, signal, nodeOf }: Command,
  hold: Hold,
  { name, nodeId }: { readonly name: string; readonly nodeId: string },
): Promise<void> {
  const [server] = hold.tasks().flatMap(({ serviceId, status }) => {
    const service = context.queries.get('service', serviceId);
    const tag = service && officialTagOf(service.spec);
    if (service === null || tag === null) return [];
    const isHealthy = status.state === 'running' && ['none', 'healthy'].includes(status.health);
    const isAdded = addedDatabaseOf(service.name, service.spec) !== null;
    return isHealthy || isAdded ? { service, tag, isHealthy, isAdded } : [];
  });
  if (server === undefined) return;
  const { service, tag, isHealthy, isAdded } = server;
  const versionsIn = async (incomingId?: string): Promise<string[]> => {
    const asked = { nodes: [nodeOf(nodeId)], signal };
    const found = await readPostgresVersions(context, { source: name, incomingId }, asked);
    return found.map(([, version]) => version);
  };
  // The files of a server that doesn't run say nothing about its version.
  const present = isHealthy ? await versionsIn() : (/^\d\d/.exec(tag) ?? []);
  const next = present.length === 0 ? [] : await versionsIn(hold.id);
  if (next.length === 0 || next.some((one) => present.some((own) => own === one))) return;
  const app = `-p ${service.projectName}`;
  const way =
    isAdded && Number(next[0]) > Number(present[0])
      ? `${isHealthy ? '' : 'start the database and '}run \`flotilla database upgrade ${app} --to ${next[0]}\``
      : `restore a backup of that version from \`flotilla backup snapshots ${app}\``;
  throw new AppError({
    code: 'CLUSTER_DATABASE_VERSION',
    message: `${service.name} runs PostgreSQL ${present[0]}, which can't read these files of version ${next[0]}`,
    hint:
      `first ${way}, and then repeat this command` +
      (isAdded
        ? ''
        : `; to change the image by hand instead, first stop the database: flotilla app stop ${app} ${service.name}`),
  });
}

/** Warns if the added PostgreSQL among these tasks has just got the files of another major version. */
export async function warnOfOtherVersion(
  { context, signal, nodeOf, report }: Command,
  tasks: readonly TaskObject[],
): Promise<void> {
  for (const { id, name, projectName, spec, refs } of context.queries.all('service')) {
    const [own] = /^\d\d/.exec(officialTagOf(spec) ?? '') ?? [];
    const key = addedDatabaseOf(name, spec)?.mount.source ?? '';
    const volume = context.queries.get('volume', refs.volumes[key] ?? '');
    if (own === undefined || volume?.nodeId == null || !tasks.some((one) => one.serviceId === id))
      continue;
    const asked = { nodes: [nodeOf(volume.nodeId)], signal };
    const found = await readPostgresVersions(context, { source: volume.name }, asked);
    const [dir, version] = found[0] ?? [];
    if (version === undefined || found.some(([, one]) => one === own)) continue;
    const target = dir === '' ? '/var/lib/postgresql/data' : '/var/lib/postgresql';
    report({
      kind: 'warning',
      code: 'CLUSTER_DATABASE_VERSION',
      message:
        `${name} runs PostgreSQL ${own}, which can't read these files of version ${version}. ` +
        `In the override file, give ${name} an image of version ${version}, and mount its volume at ${target}: ` +
        overrideEditSteps(projectName),
    });
  }
}
