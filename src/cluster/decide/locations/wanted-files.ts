import { fillKey, partKey } from '../../../model/data/file-keys.ts';
import { pathsOf } from '../../../model/data/mount-kinds.ts';
import { supports } from '../../../model/node-version.ts';
import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { filledPathsOf } from '../../lower/project-files.ts';
import { hasEnded, isAlive } from '../../state/node-use.ts';
import { perProject } from '../../state/per-project.ts';
import { get, revisionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { isCurrent, isLeaving, tasksInReach } from '../facts.ts';
import { versionsOf } from '../revisions.ts';
import { isHalted } from '../update.ts';
import { reasonOfWait } from '../updates/waiting-update.ts';
import { knownVersions, versionOf } from '../versions.ts';

/** The files that a writable path on a node has to have. `refs` has them, and `tasks` mount the path there. */
export type WantedFiles = {
  readonly path: string;
  readonly nodeId: string;
  readonly digest: string;
  readonly refs: ServiceVersion['refs'];
  readonly tasks: readonly TaskObject[];
};

type Vote = WantedFiles & { readonly service: ServiceObject };

/**
 * Lists the files for each writable path of an application, with outer paths first. A path has one set of files for all
 * its containers: that of the version which runs. If services disagree, the one that was deployed last wins.
 */
export const wantedFilesOf: (view: View, projectName: string) => readonly WantedFiles[] = perProject(
  (view, projectName) => {
    const votes = servicesOfProject(view, projectName).flatMap((one) => votesOf(view, one));
    return [...Map.groupBy(votes, (one) => `${one.path} ${one.nodeId}`).values()]
      .flatMap((group) => {
        const winner = winnerOf(view, group);
        return winner === undefined ? [] : { ...winner, tasks: group.flatMap((one) => one.tasks) };
      })
      .sort((a, b) => a.path.length - b.path.length || (a.path + a.nodeId < b.path + b.nodeId ? -1 : 1));
  },
);

function votesOf(view: View, service: ServiceObject): Vote[] {
  if (service.desired === 'removed' || pathsOf(service.spec).length === 0) return [];
  if (knownVersions(service).every((one) => filledPathsOf(one.refs).length === 0)) return [];
  const staying = tasksInReach(view, service.id).filter(
    // A container of `compose run` only has a say while it runs.
    (one) => !isLeaving(one) && (service.run === undefined || !hasEnded(one)),
  );
  const { refs } = runningVersion(view, service, staying);
  return filledPathsOf(refs).flatMap((path) => {
    const mounting = staying.filter(({ specHash }) =>
      versionOf(service, { specHash })?.spec.volumes?.some((one) => one.source === path),
    );
    return [...Map.groupBy(mounting, (one) => one.nodeId ?? '')].flatMap(([nodeId, tasks]) =>
      nodeId !== '' && supports(get(view, 'node', nodeId), 'ownDirectories')
        ? { path, nodeId, digest: digestIn(view, refs, path), refs, tasks, service }
        : [],
    );
  });
}

/** The service's version, unless its update has failed and only containers of an earlier version run. */
function runningVersion(
  view: View,
  service: ServiceObject,
  tasks: readonly TaskObject[],
): ServiceVersion {
  const former = tasks.find((one) => !isCurrent(one, service) && isAlive(one));
  if (former === undefined || (!isHalted(service) && reasonOfWait(view, service) === null))
    return service;
  const hasNew = tasks.some(
    (one) => isCurrent(one, service) && one.desired === 'running' && !hasEnded(one),
  );
  return hasNew ? service : (versionOf(service, former) ?? service);
}

/** Chooses the files that were deployed last. A migration that has ended doesn't overrule the services that run. */
function winnerOf(view: View, votes: readonly Vote[]): Vote | undefined {
  const active = votes.filter(({ tasks }) => tasks.some((one) => !one.isDone && !hasEnded(one)));
  const counted = active.length > 0 ? active : votes;
  if (counted.every((one) => one.digest === counted[0]?.digest)) return counted[0];
  return counted.toSorted((a, b) => deployedMsOf(view, b) - deployedMsOf(view, a))[0];
}

/** When a service last got these files in the place of others. */
function deployedMsOf(view: View, { service, path, digest }: Vote): number {
  if (service.run !== undefined) return service.createdMs;
  let sinceMs = 0;
  for (const revision of revisionsOfProject(view, service.projectName)) {
    const version = versionsOf(view, revision)[service.name];
    if (version !== undefined && digestIn(view, version.refs, path) === digest)
      sinceMs = revision.createdMs;
    else if (sinceMs > 0) break;
  }
  return sinceMs;
}

function digestIn(view: View, { configs }: ServiceVersion['refs'], path: string): string {
  return get(view, 'config', configs[partKey(fillKey(path), 0)] ?? '')?.digest ?? '';
}
