import { isWithin } from '../../../base/absolute-path.ts';
import type { Diagnostic } from '../../../base/diagnostic.ts';
import { select } from '../../../graph/selection.ts';
import type { ContestedData } from '../../../model/data/data-record.ts';
import { serverFilesIn } from '../../../model/data/database-server.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isAtRest, isLeaving, projectGraph } from '../facts.ts';
import { replicasOf } from '../replicas.ts';
import { problem } from '../stack-objects.ts';
import { claimsAfter } from './claims.ts';
import {
  placesGivenUp,
  placesWritten,
  placesWrittenInFile,
  placeText,
  touches,
  type WrittenPlace,
} from './written-places.ts';
import { factsOf } from './service-facts.ts';

/*
 * A deployment may leave a service running on data that the compose file no longer gives it. A new writer of that data
 * would wait for ever (handover.ts), so it is refused for a database's files, and starts with a warning for other data.
 */

/** `orphan`: the file lacks it. `skipped`: the command doesn't update it. */
type Reason = 'orphan' | 'skipped';

type Rivalry = ContestedData & {
  readonly staying: ServiceObject;
  readonly reason: Reason;
  readonly oldPlace: WrittenPlace;
  readonly newName: string;
  readonly newPlace: WrittenPlace;
};

/** Lists the data that the nodes have to search for databases before a deployment is decided. */
export function contestedData(view: View, deployment: PreparedDeployment): ContestedData[] {
  const bySource = Map.groupBy(rivalriesOf(view, deployment), (one) => one.source);
  return [...bySource].map(([source, all]) => ({
    source,
    nodeIds: [...new Set(all.flatMap((one) => one.nodeIds))],
  }));
}

/** Returns the errors and warnings for a deployment with these changes. */
export function checkStayingWriters(
  view: View,
  deployment: PreparedDeployment,
  changes: readonly Change[],
): Diagnostic[] {
  const rivalries = rivalriesOf(view, deployment);
  if (rivalries.length === 0) return [];
  const claims = claimsAfter(view, changes, deployment.project.name);
  const isOnOtherNode = ({ newName, newPlace, nodeIds }: Rivalry): boolean => {
    const possible = claims.find((one) => one.service.name === newName)?.nodeIds() ?? [];
    return newPlace.isLocalPath && possible.length > 0 && !possible.some((id) => nodeIds.includes(id));
  };
  return rivalries.flatMap((one) => (isOnOtherNode(one) ? [] : judge(view, deployment, one)));
}

function rivalriesOf(view: View, deployment: PreparedDeployment): Rivalry[] {
  const { project, options, run } = deployment;
  const stored = servicesOfProject(view, project.name);
  if (run !== undefined || stored.length === 0) return [];
  const { all } = select(project, { services: options.services, withDependencies: !options.noDeps });
  const selected = new Set(all);
  return stored.flatMap((staying) => {
    const reason = reasonToStay(staying, deployment, selected);
    if (reason === null) return [];
    const nodeIds = runningNodeIds(view, staying);
    if (nodeIds.length === 0) return [];
    const inFile = placesWrittenInFile(view, project, staying.name);
    return placesGivenUp(placesWritten(view, staying), inFile).flatMap((oldPlace) =>
      all.flatMap((newName) => {
        const spec = project.services[newName];
        if (newName === staying.name || !spec || replicasOf(newName, spec, options) === 0) return [];
        return placesWrittenInFile(view, project, newName)
          .filter((newPlace) => touches([oldPlace], newPlace))
          .map((newPlace) => {
            const { source } = isWithin(oldPlace.source, newPlace.source) ? newPlace : oldPlace;
            return { source, nodeIds, staying, reason, oldPlace, newName, newPlace };
          });
      }),
    );
  });
}

/** Why the deployment leaves a service as it is; null if it updates or removes the service, or has no say in it. */
function reasonToStay(
  { name, desired, run, spec }: ServiceObject,
  { project, options, disabledServices = [] }: PreparedDeployment,
  selected: ReadonlySet<string>,
): Reason | null {
  if (desired !== 'running' || run !== undefined) return null;
  // A change of one service passes the stored definitions of the others along.
  if (project.services[name] === spec) return null;
  if (Object.hasOwn(project.services, name))
    return selected.has(name) && !options.noRecreate ? null : 'skipped';
  // The file may well mean a service of another profile to share the data.
  if (disabledServices.includes(name)) return null;
  return options.removeOrphans ? null : 'orphan';
}

function runningNodeIds(view: View, { id }: ServiceObject): string[] {
  return tasksOfService(view, id).flatMap((task) =>
    isLeaving(task) || isAtRest(view, task) ? [] : (task.nodeId ?? []),
  );
}

function judge(view: View, deployment: PreparedDeployment, rivalry: Rivalry): Diagnostic[] {
  const { project, options } = deployment;
  const { staying, reason, oldPlace, newName, newPlace } = rivalry;
  const newSpec = project.services[newName];
  const isDatabase =
    serverFilesIn(factsOf(view, staying), oldPlace) !== null ||
    (newSpec !== undefined &&
      serverFilesIn({ projectName: project.name, spec: newSpec }, newPlace) !== null) ||
    hasFoundDatabase(view, deployment, rivalry);
  const before = projectGraph(view, project.name).services.get(newName);
  const isNewWriter =
    before === undefined ||
    before.desired === 'removed' ||
    !touches(placesWritten(view, before), oldPlace);
  if (!isNewWriter && !isDatabase) return [];
  const harm = isDatabase ? ", and two writers can destroy a database's files" : '';
  return [
    problem({
      severity: isDatabase && isNewWriter && !options.noStart ? 'error' : 'warning',
      code: 'CLUSTER_SEVERAL_WRITERS',
      message:
        `services ${newName} and ${staying.name} would both write to ${placeText(rivalry)}: ` +
        `${staying.name} ${situations[reason]}${harm}`,
      hint: hintFor(reason, staying),
      path: `services.${newName}.volumes`,
    }),
  ];
}

/**
 * Whether a node has found a database of the rivals. It belongs to neither if a third service is its server, or has
 * mounted it by itself, such as `./pgdata` below `.`.
 */
function hasFoundDatabase(
  view: View,
  { project, foundDatabases = [] }: PreparedDeployment,
  { source, staying, newName }: Rivalry,
): boolean {
  const ofOthers = servicesOfProject(view, project.name)
    .filter(({ name }) => name !== staying.name && name !== newName)
    .flatMap((other) =>
      placesWritten(view, other).filter(
        (one) =>
          serverFilesIn(factsOf(view, other), one) !== null ||
          (one.source !== source && isWithin(source, one.source)),
      ),
    );
  return foundDatabases.some(
    (found) => isWithin(source, found) && !ofOthers.some((one) => isWithin(one.source, found)),
  );
}

const situations: Readonly<Record<Reason, string>> = {
  orphan: 'is no longer in the file but still runs',
  skipped: 'keeps running with its former mounts',
};

function hintFor(reason: Reason, { name, projectName }: ServiceObject): string {
  if (reason === 'orphan')
    return `to remove ${name} first, run the command again with --remove-orphans (stack deploy: --prune)`;
  return `update ${name} in the same command, or stop it first: flotilla app stop -p ${projectName} ${name}`;
}
