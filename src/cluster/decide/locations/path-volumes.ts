import { isWithin } from '../../../base/absolute-path.ts';
import { derived } from '../../../base/derived.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import { isSystemPath } from '../../../model/data/system-paths.ts';
import type { ServiceObject, VolumeObject } from '../../../model/objects.ts';
import { labelOf, pathStandbyProblem, standbyKey, standbyLabel } from '../../../model/standby/policy.ts';
import { perProject } from '../../state/per-project.ts';
import { allOf, get, servicesOfProject, type View } from '../../state/view.ts';
import { unstored } from '../draft.ts';
import { boundPaths, isOverlapping, writtenPaths, isProjectPath } from './mounts.ts';
import { locationsOf } from './record.ts';

/**
 * The paths with an application's data, as volumes. They are derived from the records of the nodes. A path inside one
 * that a service writes to belongs to that one. A path of the system, and one that several nodes have, is left out.
 */
export const pathVolumesOf: (view: View, projectName: string) => readonly VolumeObject[] = perProject(
  (view, projectName) => {
    const locations = locationsOf(view, projectName).filter((one) => one.kind === 'path');
    const written = writtenByProject(view, projectName).filter((path) => !isSystemPath(path));
    return [...Map.groupBy(locations, (one) => one.source)].flatMap(([name, own]): VolumeObject[] => {
      const [nodeId = null, ...others] = new Set(own.map((one) => one.nodeId));
      const isInner = written.some((one) => one !== name && isWithin(one, name));
      if (others.length > 0 || isInner || isSystemPath(name) || name.includes('{{')) return [];
      const label = standbyLabelOf(view, projectName, name);
      return [
        {
          kind: 'volume',
          id: `path-${sha256Hex(name).slice(0, 24)}.${projectName}`,
          ...unstored,
          createdMs: Math.min(...own.map((one) => one.sinceMs)),
          name,
          projectName,
          key: name,
          driver: 'local',
          options: {},
          labels: label === undefined ? {} : { [standbyLabel]: label },
          nodeId,
          desired: 'present',
          specHash: '',
        },
      ];
    });
  },
);

/** A volume of the store, or one for a path. */
export function volumeWithId(view: View, id: string): VolumeObject | undefined {
  const [, projectName] = /^path-[^.]+\.(.+)$/.exec(id) ?? [];
  return projectName === undefined
    ? get(view, 'volume', id)
    : pathVolumesOf(view, projectName).find((one) => one.id === id);
}

/** Several applications can have a path of this name. */
export function pathVolumesNamed(view: View, path: string): VolumeObject[] {
  const projectNames = allOf(view, 'node').flatMap(({ data = [] }) =>
    data.flatMap((one) => (one.source === path ? one.projectName : [])),
  );
  return [...new Set(projectNames)].flatMap((name) =>
    pathVolumesOf(view, name).filter((one) => one.name === path),
  );
}

/** The paths that move together with a service. Those outside its project only move if the user names them. */
export function projectPathsOf(view: View, service: ServiceObject): VolumeObject[] {
  const own = boundPaths(service);
  if (own.length === 0) return [];
  const written = writtenByProject(view, service.projectName);
  return pathVolumesOf(view, service.projectName).filter(
    ({ name }) =>
      written.includes(name) &&
      isProjectPath(view, service.projectName, name) &&
      own.some(({ source }) => isOverlapping(source, name)),
  );
}

/** The outermost paths in projects that a node has and no service mounts, as after `down`. */
export function unmountedProjectPaths(view: View, nodeId: string): VolumeObject[] {
  const records = (get(view, 'node', nodeId)?.data ?? []).filter((one) => one.isInProject === true);
  return [...Map.groupBy(records, (one) => one.projectName)].flatMap(([projectName, own]) => {
    const paths = pathVolumesOf(view, projectName).filter(
      ({ name, nodeId: holderId }) =>
        holderId === nodeId &&
        own.some((one) => one.source === name) &&
        servicesWithPath(view, projectName, name).length === 0,
    );
    return paths.filter((path) => !paths.some((one) => one !== path && isWithin(one.name, path.name)));
  });
}

export function servicesWithPath(view: View, projectName: string, path: string): ServiceObject[] {
  return servicesOfProject(view, projectName).filter(
    (service) =>
      service.desired !== 'removed' &&
      boundPaths(service).some(({ source }) => isOverlapping(source, path)),
  );
}

const withStandbyKey = derived((table: View['tables']['service']) => [
  ...new Set(
    [...table.values()].flatMap((one) => (one.spec[standbyKey] === undefined ? [] : [one.projectName])),
  ),
]);

/** The paths that get a standby copy: of one application, or of all. */
export function declaredPaths(view: View, projectName?: string): VolumeObject[] {
  const projectNames =
    projectName === undefined
      ? withStandbyKey(view.tables.service)
      : servicesOfProject(view, projectName).some((one) => one.spec[standbyKey] !== undefined)
        ? [projectName]
        : [];
  return projectNames
    .flatMap((name) => pathVolumesOf(view, name))
    .filter((one) => standbyLabel in one.labels);
}

function standbyLabelOf(view: View, projectName: string, path: string): string | undefined {
  if (!isProjectPath(view, projectName, path) || !writtenByProject(view, projectName).includes(path))
    return undefined;
  const specs = servicesWithPath(view, projectName, path).map((one) => one.spec);
  return specs.flatMap((spec) => (pathStandbyProblem(spec) === null ? (labelOf(spec) ?? []) : []))[0];
}

/**
 * The paths that an application writes to. They include those that its services only read, but that `compose run` has
 * written to, as certbot does.
 */
const writtenByProject = perProject((view, projectName) => {
  const services = servicesOfProject(view, projectName).filter((one) => one.desired !== 'removed');
  const written = services.flatMap(({ spec }) => writtenPaths(spec).map((one) => one.source));
  const read = services.flatMap(boundPaths).filter((one) => !one.isWritable);
  const earlier = (read.length === 0 ? [] : locationsOf(view, projectName)).filter(
    ({ kind, source }) =>
      kind === 'path' &&
      isProjectPath(view, projectName, source) &&
      read.some((one) => isOverlapping(one.source, source)),
  );
  return [...new Set([...written, ...earlier.map((one) => one.source)])];
});
