import { cleanPath } from '../../../base/clean-path.ts';
import { parseImageName } from '../../../base/image-reference.ts';
import { isEqual } from '../../../base/record.ts';
import { select } from '../../../graph/selection.ts';
import { addedDatabaseOf } from '../../../model/data/added-database.ts';
import { serverFilesIn } from '../../../model/data/database-server.ts';
import type { PostgresVersions } from '../../../model/data/harm-facts.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { Service } from '../../../model/project.ts';
import { allOf, servicesOfProject, type View } from '../../state/view.ts';
import { imageOf, nextCommandOf } from '../locations/service-facts.ts';
import { placesWrittenInFile, placeText, type WrittenPlace } from '../locations/written-places.ts';
import type { ComparedChange, Harm } from './change.ts';
import { intentOf } from './intent.ts';
import { isPreparedByStep } from './own-steps.ts';
import { sparingService } from './sparing.ts';

/** A PostgreSQL that would open the files of a place for the first time. */
export type NewServer = {
  readonly name: string;
  readonly spec: Service;
  readonly major: string;
  readonly place: WrittenPlace;
};

/** Finds each PostgreSQL that would get the files of another major version. `change` is null in a first deployment. */
export function otherVersions(
  view: View,
  deployment: PreparedDeployment,
  change: ComparedChange | null,
): Harm[] {
  const versions = new Map(deployment.harmFacts?.postgresVersions);
  if (versions.size === 0) return [];
  return newServersOf(view, deployment).flatMap((server) => {
    const { name, spec, major, place } = server;
    const found = versionsFor(server, versions.get(place.source) ?? []);
    if (found.length === 0 || found.includes(major)) return [];
    const way =
      addedDatabaseOf(name, spec) !== null && Number(major) > Number(found[0])
        ? `to upgrade: flotilla database upgrade -p ${deployment.project.name} --to ${major}`
        : 'for another version, see "Update the database" in docs/guide/databases.md';
    const harm = {
      code: 'CLUSTER_DATABASE_VERSION',
      path: `services.${name}.image`,
      message: `PostgreSQL ${major} can't read the files of version ${found[0]} in ${placeText(place)}`,
      hint: `use an image of version ${found[0]}; ${way}`,
    } as const;
    const service = change?.present.find((one) => one.name === name);
    if (service !== undefined && change?.isRollbackOf(`services.${name}`) === true)
      return { ...harm, path: `services.${name}`, spare: sparingService(view, service) };
    return { ...harm, isAllowed: isPreparedByStep(view, deployment, { name, places: [place] }) };
  });
}

/** Lists the servers whose image or mounts would change. A restore brings its own files. */
export function newServersOf(view: View, deployment: PreparedDeployment): NewServer[] {
  const { project, options } = deployment;
  if (intentOf(deployment) === 'restore') return [];
  const present = new Map(servicesOfProject(view, project.name).map((one) => [one.name, one]));
  const { all } = select(project, { services: options.services, withDependencies: !options.noDeps });
  return all.flatMap((name) => {
    const [spec, id, before] = [
      project.services[name],
      imageOf(deployment, name)?.id,
      present.get(name),
    ];
    if (spec?.volumes === undefined || spec.entrypoint != null) return [];
    if (id !== undefined && before?.image?.id === id && isEqual(before.spec.volumes, spec.volumes))
      return [];
    const imageCommand = nextCommandOf(deployment, name);
    const major = imageCommand === undefined ? majorOfTag(view, spec) : imageCommand.postgresMajor;
    if (major === undefined) return [];
    return placesWrittenInFile(view, project, name)
      .filter(
        (place) => serverFilesIn({ projectName: project.name, spec, imageCommand }, place) !== null,
      )
      .map((place) => ({ name, spec, major, place }));
  });
}

/** Reads the version from the official image's tag. In a cluster, only the nodes that run an image pull it. */
function majorOfTag(view: View, spec: Service): string | undefined {
  return allOf(view, 'node').length > 1 ? /^\d\d/.exec(officialTagOf(spec) ?? '')?.[0] : undefined;
}

/** The tag of a service that runs the official PostgreSQL with its own entrypoint; null for any other service. */
export function officialTagOf({ image = '', build, entrypoint }: Service): string | null {
  const parsed = parseImageName(image);
  const isOfficial = parsed.ok && parsed.value.path.endsWith('library/postgres');
  return isOfficial && build === undefined && entrypoint == null ? (parsed.value.tag ?? 'latest') : null;
}

/** Lists the versions of the files that a server would find. With its own PGDATA, it only looks there. */
function versionsFor({ spec, place }: NewServer, versions: PostgresVersions): string[] {
  const own = spec.environment?.['PGDATA'];
  return versions.flatMap(([dir, version]) =>
    own == null || cleanPath(own) === cleanPath(`${place.target}/${dir}`) ? version : [],
  );
}
