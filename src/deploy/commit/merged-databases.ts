import type { Client } from '../../api/client.ts';
import { AppError, nullIfRefused } from '../../base/app-error.ts';
import { problemAt, refusalOf } from '../../base/refusal.ts';
import { databaseOf } from '../../model/data/database-server.ts';
import { isGeneratedFile } from '../../model/generated-keys.ts';
import type { Project } from '../../model/project.ts';
import { databaseNames, overridePath } from '../../model/revisions/override.ts';
import { databasesIn } from '../../spec/print/edit-databases.ts';
import { lastOf } from '../events.ts';
import { type LoadedProject, loadProject } from '../load-project.ts';
import { locatedError } from '../project-error.ts';
import { runningProject } from '../revisions/change-override.ts';

/**
 * Refuses a service of the repository that has the name of an added database, and would change that database's program
 * or number. What the running revision has merged stays allowed. Errors: ProjectError.
 */
export async function refuseMergedDatabases(
  { source, deployment: { project }, files }: LoadedProject,
  client: Client<unknown>,
): Promise<void> {
  for (const kind of databasesIn(source.override ?? '')) {
    const { service } = databaseNames[kind];
    const keys = changingKeys(project, service).filter(
      (key) => files.locate(['services', service, ...key.split('.')])?.file !== overridePath,
    );
    if (keys.length === 0) continue;
    const running = await runningProject(project.name, client);
    const added = keys.filter(
      (key) => running === null || !changingKeys(running, service).includes(key),
    );
    if (added.length === 0) continue;
    const error = new AppError({
      code: 'CLUSTER_SETTINGS_UNFIT',
      message:
        `service ${service} has the name of the ${kind} database in the override file, ` +
        `so that database would get its ${added.join(' and ')}`,
      hint:
        `give the service in the compose file another name; ` +
        `to see the database: flotilla override show -p ${project.name}`,
    });
    throw locatedError(refusalOf([problemAt(`services.${service}.${added[0]}`, error)]), files);
  }
}

/** Names the images of the compose file that give way to those of added databases. */
export async function replacedImages({
  source,
  deployment: { project, configFiles },
}: LoadedProject): Promise<string[]> {
  const kinds = isGeneratedFile(configFiles) ? [] : databasesIn(source.override ?? '');
  if (kinds.length === 0) return [];
  const own = await lastOf(
    loadProject({ ...source, override: '' }, { services: [], skipsEnvFiles: true }),
  ).catch(nullIfRefused);
  return kinds.flatMap((kind) => {
    const { service } = databaseNames[kind];
    const [written, image = ''] = [own?.deployment.project, project].map(
      (one) => one?.services[service]?.image?.split('@')[0],
    );
    return written === undefined || `${image}-`.startsWith(`${written}-`)
      ? []
      : `service ${service} runs ${image} instead of ${written}, ` +
          'because the override file has it as an added database; ' +
          `to use your own service: flotilla database rm ${kind} -p ${project.name}`;
  });
}

/** Lists the keys with which a database would be another program, or more than one. */
function changingKeys({ name: projectName, services }: Project, name: string): string[] {
  const spec = services[name];
  if (spec === undefined) return [];
  const isOther = databaseOf({ projectName, spec })?.isServer !== true;
  const changes = {
    build: spec.build !== undefined,
    entrypoint: isOther && spec.entrypoint != null,
    command: isOther && spec.command != null,
    scale: (spec.scale ?? 1) > 1,
    'deploy.replicas': (spec.deploy?.replicas ?? 1) > 1,
  };
  return Object.entries(changes).flatMap(([key, isChanging]) => (isChanging ? key : []));
}
