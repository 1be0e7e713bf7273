import { AppError } from '../../base/app-error.ts';
import { officialTagOf } from '../../cluster/decide/harms/other-versions.ts';
import type { Hold } from '../../manager/holds.ts';
import { addedDatabaseOf } from '../../model/data/added-database.ts';
import type { Command } from '../data-steps/command.ts';
import { readPostgresVersions } from '../projects/harm-facts.ts';

/**
 * Refuses to give a healthy container of the official PostgreSQL the files of another major version.
 * Call it when the node has received the files for the volume `name`. Errors: CLUSTER_DATABASE_VERSION.
 */
export async function checkVersion(
  { context, signal, nodeOf }: Command,
  hold: Hold,
  { name, nodeId }: { readonly name: string; readonly nodeId: string },
): Promise<void> {
  const service = hold
    .tasks()
    .filter(({ status }) => status.state === 'running' && ['none', 'healthy'].includes(status.health))
    .flatMap((one) => context.queries.get('service', one.serviceId) ?? [])
    .find(({ spec }) => officialTagOf(spec) !== null);
  if (service === undefined) return;
  const versionsIn = async (incomingId?: string): Promise<string[]> => {
    const asked = { nodes: [nodeOf(nodeId)], signal };
    const found = await readPostgresVersions(context, { source: name, incomingId }, asked);
    return found.map(([, version]) => version);
  };
  const present = await versionsIn();
  const next = present.length === 0 ? [] : await versionsIn(hold.id);
  if (next.length === 0 || next.some((one) => present.includes(one))) return;
  const app = `-p ${service.projectName}`;
  const way =
    addedDatabaseOf(service.name, service.spec) != null && Number(next[0]) > Number(present[0])
      ? `run \`flotilla database upgrade ${app} --to ${next[0]}\``
      : `restore a backup of that version from \`flotilla backup snapshots ${app}\``;
  throw new AppError({
    code: 'CLUSTER_DATABASE_VERSION',
    message: `${service.name} runs PostgreSQL ${present[0]}, which can't read these files of version ${next[0]}`,
    hint:
      `first ${way}, and then repeat this command; ` +
      `to change the image by hand instead, first stop the database: flotilla app stop ${app} ${service.name}`,
  });
}
