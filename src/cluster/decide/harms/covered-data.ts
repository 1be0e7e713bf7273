import { isWithin } from '../../../base/absolute-path.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import { derived } from '../../../base/derived.ts';
import { databaseOf } from '../../../model/data/database-server.ts';
import { pathOf } from '../../../model/data/mount-kinds.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import { keepDataKey } from '../../../model/generated-keys.ts';
import { supports } from '../../../model/node-version.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Mount } from '../../../model/project.ts';
import { allOf, get, tasksOfService, type View, volumesOfProject } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { anonymousTargets, isNewLocalVolume } from '../locations/mounts.ts';
import { factsOf } from '../locations/service-facts.ts';
import { placesWritten, placeText } from '../locations/written-places.ts';
import { versionsOf } from '../revisions.ts';
import { changeOf, type ComparedChange, type Harm } from './change.ts';
import { isGuarded } from './intent.ts';

/** An added mount at a directory whose files are in another place so far. */
type Cover = {
  readonly mount: Mount;
  readonly target: string;
  /** That place; null for an anonymous volume. */
  readonly source: string | null;
};

/**
 * Lists the targets at which a new volume gets the files that it would otherwise hide. That needs one container and the
 * same image, because a new image with a new volume is how people leave old files behind.
 */
export function filledTargets(change: ComparedChange, service: ServiceObject): string[] {
  const { view, deployment, next } = change;
  const spec = next.get(service.name);
  if (spec === undefined || spec.image !== service.spec.image) return [];
  if ((spec[keepDataKey] ?? isGuarded(deployment)) !== true) return [];
  const isRebuilt =
    spec.build !== undefined && deployment.images?.[service.name]?.id !== service.image?.id;
  if (isRebuilt && databaseOf(factsOf(view, service))?.isServer === true) return [];
  const [task, second] = tasksOfService(view, service.id).filter((one) => !isLeaving(one));
  const node = get(view, 'node', task?.nodeId ?? '');
  if (second !== undefined || node?.status !== 'ready' || !supports(node, 'comparedChanges')) return [];
  return coversOf(change, service).flatMap((one) =>
    canBeFilled(change, one, node.id) ? one.target : [],
  );
}

/** Maps the services of a deployment to their `filledTargets`, if they have any. */
export function filledTargetsOf(view: View, deployment: PreparedDeployment): Map<string, string[]> {
  const change = changeOf(view, deployment);
  const all = change?.present.map((one) => [one.name, filledTargets(change, one)] as const);
  return new Map(all?.filter(([, targets]) => targets.length > 0));
}

/** Warns of the added mounts that don't get the files which they hide. */
export function coveredData(change: ComparedChange, service: ServiceObject): Harm[] {
  const covers = coversOf(change, service);
  const filled = new Set(covers.length === 0 ? [] : filledTargets(change, service));
  return covers
    .filter(({ target }) => !filled.has(target))
    .map(({ target, source }) => ({
      code: 'CLUSTER_DATA_HIDDEN',
      path: `services.${service.name}.volumes`,
      message:
        `the new mount at ${target} hides what service ${service.name} has there in ` +
        (source === null ? 'an anonymous volume' : placeText({ source })),
      hint: 'to use those files, deploy the former mounts',
      isAllowed: true,
    }));
}

function coversOf({ view, next }: ComparedChange, service: ServiceObject): Cover[] {
  const hasSource = (mount: Mount): boolean =>
    pathOf(mount) !== null || (mount.type === 'volume' && Boolean(mount.source));
  const targetOf = ({ target = '' }: Mount): string => cleanPath(target);
  const [present = [], wanted = []] = [service.spec, next.get(service.name)].map((one) =>
    one?.volumes?.filter(hasSource),
  );
  const [before, after] = [new Set(present.map(targetOf)), new Set(wanted.map(targetOf))];
  const added = wanted.filter((one) => !before.has(targetOf(one)));
  if (added.length === 0) return [];
  const anonymous = anonymousTargets(service.spec, factsOf(view, service).imageCommand);
  // A place that the service gives up is a switch, which data-switches.ts finds.
  const staying = placesWritten(view, service).filter((one) => after.has(one.target));
  const places = [...anonymous.map((target) => ({ target, source: null })), ...staying].sort(
    (a, b) => b.target.length - a.target.length,
  );
  return added.flatMap((mount) => {
    const target = targetOf(mount);
    const place = places.find((one) => isWithin(one.target, target));
    // A path that is mounted further down is usually a file with settings.
    if (place === undefined || (pathOf(mount) !== null && place.target !== target)) return [];
    return { mount, target, source: place.source };
  });
}

/** Whether the files are in a plain volume, and the mount is a whole one that has not been in use. */
function canBeFilled(change: ComparedChange, { mount, source }: Cover, nodeId: string): boolean {
  const { view, deployment, history } = change;
  if (mount.type !== 'volume' || mount.volume?.nocopy === true || mount.volume?.subpath) return false;
  const { writers, mountedIds } = usesOf(change);
  // Only one service stops for the copy, so it would lack what another one writes meanwhile.
  if (mount.read_only === true || (writers.get(source ?? '')?.length ?? 0) > 1) return false;
  const formerName = source?.split('/')[0];
  const former = allOf(view, 'volume').find((one) => one.name === formerName);
  const isPlain = source === null || (former !== undefined && Object.keys(former.options).length === 0);
  const [{ project }, key] = [deployment, mount.source ?? ''];
  // A failed deployment leaves its copy, which lacks what the service has written since.
  const isLeftover = volumesOfProject(view, project.name).some(
    (one) =>
      one.key === key &&
      one.nodeId === nodeId &&
      // An older volume may belong to a revision that is no longer kept.
      one.createdMs > (history.at(-1)?.createdMs ?? Infinity) &&
      Object.keys(one.options).length === 0 &&
      !mountedIds.has(one.id),
  );
  return isPlain && (isLeftover || isNewLocalVolume(view, project, key));
}

/** The present writable mounts by their source, and the IDs of the volumes that any working revision has mounted. */
const usesOf = derived(({ view, present, history }: ComparedChange) => {
  const versions = [...present, ...history.flatMap((one) => Object.values(versionsOf(view, one)))];
  return {
    writers: Map.groupBy(
      present.flatMap((one) => placesWritten(view, one)),
      (one) => one.source,
    ),
    mountedIds: new Set(versions.flatMap(({ refs }) => Object.values(refs.volumes))),
  };
});
