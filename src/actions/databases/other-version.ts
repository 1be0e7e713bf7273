import { posix } from 'node:path';
import { readPostgresVersionsOnNode } from '../../api/needs.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { parseImageName } from '../../base/image-reference.ts';
import { refusalOf } from '../../base/refusal.ts';
import { compareChange, onlyWarns } from '../../cluster/decide/harms/compare.ts';
import {
  placesWrittenInFile,
  placeText,
  type WrittenPlace,
} from '../../cluster/decide/locations/written-places.ts';
import { problem } from '../../cluster/decide/stack-objects.ts';
import { addedDatabaseOf } from '../../model/data/added-database.ts';
import { databaseOf, serverFilesIn } from '../../model/data/database-server.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { Service } from '../../model/project.ts';
import { answersOf, askNodes } from '../ask-nodes.ts';
import type { ManagerContext } from '../context.ts';
import { startedServices } from '../projects/preflight.ts';
import { databaseImageOf } from './images.ts';
import { isEqual } from '../../base/record.ts';
import { nodesWithData } from '../projects/harm-facts.ts';

const answerMsMax = 5_000;

type Checking = {
  readonly context: ManagerContext;
  readonly deployment: PreparedDeployment;
  readonly signal: AbortSignal;
};

/**
 * Refuses to start the official PostgreSQL on the files of another major version. Docker's commands get a warning. Call
 * it once the images are chosen, because a tag may have moved. Errors: CLUSTER_DATABASE_VERSION.
 */
export async function* checkPostgresVersions(
  given: Checking,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const view = given.context.queries.view();
  const { deployment } = compareChange(view, given.deployment);
  const { name: projectName } = deployment.project;
  for (const [name, spec] of startedServices(deployment)) {
    if (deployment.spared?.includes(`services.${name}`) === true) continue;
    const major = await newMajorOf(given, name, spec);
    if (major === undefined) continue;
    for (const place of placesWrittenInFile(view, deployment.project, name)) {
      if (serverFilesIn({ projectName, spec }, place) === null) continue;
      const found = await versionsIn(given, place, { name, spec });
      if (found.length === 0 || found.includes(major)) continue;
      const message = `PostgreSQL ${major} can't read the files of version ${found[0]} in ${placeText(place)}`;
      const way =
        addedDatabaseOf(name, spec) !== null && Number(major) > Number(found[0])
          ? `to upgrade: flotilla database upgrade -p ${projectName} --to ${major}`
          : 'for another version, see "Update the database" in docs/guide/databases.md';
      const [code, hint] = [
        'CLUSTER_DATABASE_VERSION',
        `use an image of version ${found[0]}; ${way}`,
      ] as const;
      if (!onlyWarns(deployment))
        throw refusalOf([problem({ code, path: `services.${name}.image`, message, hint })]);
      yield { kind: 'warning', code, message: `${message}: ${hint}` };
    }
  }
}

/** Returns the major version of the official image, if a service would run that for the first time. */
async function newMajorOf(
  { context: { engine, queries }, deployment: { project, images } }: Checking,
  name: string,
  spec: Service,
): Promise<string | undefined> {
  const { image: reference = '', build } = spec;
  const parsed = parseImageName(reference);
  // Other images may convert the files by themselves.
  if (!parsed.ok || !parsed.value.path.endsWith('library/postgres') || build !== undefined)
    return undefined;
  if (databaseOf({ projectName: project.name, spec })?.isServer !== true) return undefined;
  const id = images?.[name]?.id;
  const present = queries.services(project.name).find((one) => one.name === name);
  if (id !== undefined && present?.image?.id === id && isEqual(present.spec.volumes, spec.volumes))
    return undefined;
  const image = await engine.images.get(id ?? reference);
  // In a cluster, only the nodes that run an image pull it.
  return image === null
    ? /^\d\d/.exec(parsed.value.tag ?? '')?.[0]
    : databaseImageOf(image).environment['PG_MAJOR'];
}

/** Lists the versions of the files that the server would find. With its own PGDATA, it only looks there. */
async function versionsIn(
  { context, deployment, signal }: Checking,
  { source, target }: WrittenPlace,
  { name, spec }: { readonly name: string; readonly spec: Service },
): Promise<string[]> {
  const tasks = context.queries.tasks(deployment.project.name).filter((one) => one.serviceName === name);
  const results = await askNodes(context, {
    nodes: nodesWithData(context.queries, source, tasks),
    msMax: answerMsMax,
    signal,
    ask: (node, late) => node.call(readPostgresVersionsOnNode, { body: { source } }, late),
  });
  const own = spec.environment?.['PGDATA'];
  return [...answersOf(results).values()]
    .flatMap((one) => Object.entries(one))
    .flatMap(([dir, version]) =>
      own == null || cleanPath(own) === posix.join(target, dir) ? version : [],
    );
}
