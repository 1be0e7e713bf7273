import { AppError } from '../../base/app-error.ts';
import { badRequest } from '../../base/bad-request.ts';
import {
  applicationData,
  type ApplicationData,
} from '../../cluster/decide/locations/application-data.ts';
import { tasksOfService } from '../../cluster/state/view.ts';
import type { Part } from '../../model/backups/manifest.ts';
import { type AddedDatabase, addedDatabaseOf } from '../../model/data/added-database.ts';
import { clusterGap, nodeGap } from '../../model/node-version.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { type DatabaseKind, isMainDatabase } from '../../model/revisions/override.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { RestoreSource } from '../app-backups/restore.ts';
import { ask } from '../data-steps/backup-steps.ts';
import { type Command, requireReady } from '../data-steps/command.ts';
import type { Node } from '../node.ts';

export type DeployedDatabase = AddedDatabase & {
  readonly project: string;
  readonly application: ApplicationData;
  readonly service: ServiceObject;
  readonly task: TaskObject;
  readonly node: Node;
  readonly volumeName: string;
};

/**
 * Finds an added database: the wanted one, or else the main one.
 * Errors: CLUSTER_PROJECT_NOT_FOUND, DAEMON_BAD_REQUEST, DAEMON_NODE_OUTDATED, DAEMON_NODE_UNREACHABLE.
 */
export function findDatabase(
  command: Command,
  project: string,
  wanted?: DatabaseKind,
): DeployedDatabase {
  const { queries, node: nodeOf } = command.context;
  const application = applicationData(queries.view(), project);
  const all = queries.services(project).flatMap((service) => {
    const added = service.desired === 'removed' ? null : addedDatabaseOf(service.name, service.spec);
    return added === null || added.kind !== (wanted ?? added.kind) ? [] : { ...added, service };
  });
  const found = all.find(isMainDatabase) ?? all[0];
  if (found === undefined)
    throw badRequest(
      `${project} has no ${wanted ?? 'database'} that Flotilla has added`,
      'for a database of your own compose file, see "Update the database" in docs/guide/databases.md',
    );
  const { service, mount } = found;
  const task = tasksOfService(queries.view(), service.id).find((one) => one.desired === 'running');
  if (task?.nodeId == null)
    throw badRequest(
      `the database ${service.name} has no container`,
      service.desired === 'stopped' ? `flotilla app start -p ${project}` : `flotilla status ${project}`,
    );
  requireReady(command, task.nodeId, project);
  const gap =
    clusterGap(queries.all('node'), 'databaseUpgrades') ??
    nodeGap(queries.node(task.nodeId), 'databaseUpgrades');
  if (gap !== null)
    throw new AppError({ code: 'DAEMON_NODE_OUTDATED', message: gap.message, hint: gap.hint });
  const volumeName = application.deployment.project.volumes?.[mount.source ?? '']?.name ?? '';
  return { ...found, project, application, task, node: nodeOf(task.nodeId), volumeName };
}

/** Returns the source of a restore that keeps the application as it is, and gives the database an empty volume. */
export function emptyVolumeSource(
  { context }: Command,
  { application: { deployment, images, external }, volumeName }: DeployedDatabase,
  dump?: Part['dump'],
): Omit<RestoreSource, 'text'> {
  const part: Part = { kind: 'volume', name: volumeName, snapshot: '', sizeBytes: 0, origin: '', dump };
  return {
    backup: { version: 1, id: '', deployment, images, external, variables: {}, parts: [part] },
    savedMs: context.clock.nowMs(),
    backupMs: undefined,
    loadImages: async () => undefined,
    fetch: async (restoring, _, { nodeId, place }) => {
      const step = { kind: 'fetch-empty', place, suffix: restoring.suffix } as const;
      return (await ask(restoring, context.node(nodeId), step)).inode ?? '';
    },
  };
}
