import { isWithin } from '../../../base/absolute-path.ts';
import { restoreRecords } from '../../../model/backups/records.ts';
import { filledPathOf, isSeedKey } from '../../../model/data/file-keys.ts';
import { pathsOf } from '../../../model/data/mount-kinds.ts';
import type { PlacedFiles, PlacedList, PlacedPath } from '../../../model/data/placed-files.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ProjectObject, ServiceObject } from '../../../model/objects.ts';
import type { ObjectError, TaskObject, TaskState } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { recordOf } from '../../state/records.ts';
import { allOf, get, servicesOfProject, type View } from '../../state/view.ts';
import { patch } from '../draft.ts';
import { mayHaveRun } from '../facts.ts';
import { holdOn } from './holds.ts';
import { isOverlapping } from './mounts.ts';
import { locationsOf } from './record.ts';
import { type WantedFiles, wantedFilesOf } from './wanted-files.ts';
import { supports } from '../../../model/node-version.ts';

/*
 * Placing is the one step that writes a revision's files into writable paths. The application's object says what each
 * path has got. Whenever that differs from the wanted files, the leader places them (actions/project-files), and until
 * then no container starts on that path, and no command reports its result.
 */

const listsMax = 3;
const replacedRound = -1;
const earlyStates: readonly TaskState[] = ['new', 'pending', 'assigned', 'fetched', 'preparing'];

export type Placing = WantedFiles & {
  readonly projectName: string;
  readonly round: number;
  /** Set if an attempt to place these very files has failed. */
  readonly error: string | undefined;
};

/** Lists the paths that don't have their wanted files yet. */
export function openPlacings(view: View, projectName: string): Placing[] {
  const placed = get(view, 'project', projectName)?.placedFiles;
  if (placed === undefined) return [];
  const { round, paths } = placed;
  return wantedFilesOf(view, projectName).flatMap((wanted) => {
    const last = paths.find((one) => isSamePlace(one, wanted));
    const isTried = last?.digest === wanted.digest && last.round === round;
    const error = isTried ? last.error : undefined;
    return isTried && error === undefined ? [] : { ...wanted, projectName, round, error };
  });
}

/** Lists the paths that can get their files now: the node is up, the data stays, and the containers exist. */
export function duePlacings(view: View, projectName: string): Placing[] {
  const open = openPlacings(view, projectName);
  // An inner path must not create the outer one, so paths that lie in each other are due together.
  const tasksAround = ({ path, nodeId }: Placing): TaskObject[] => {
    const own = open.filter((one) => one.nodeId === nodeId);
    const top = own.find((one) => isWithin(one.path, path))?.path ?? path;
    return own.flatMap((one) => (isWithin(top, one.path) ? one.tasks : []));
  };
  return open.filter(
    (one) =>
      get(view, 'node', one.nodeId)?.status === 'ready' &&
      !isBeingReplaced(view, one) &&
      hasContainers(tasksAround(one)),
  );
}

/**
 * Lists the paths whose files a command has to wait for. A leader of version 0.5 never places files, so beside such a
 * manager, a command only waits for the placings that a newer leader has asked for.
 */
export function awaitedPlacings(view: View, projectName: string): Placing[] {
  const due = duePlacings(view, projectName);
  if (
    due.length === 0 ||
    allOf(view, 'node').every((one) => one.role === 'worker' || supports(one, 'placedFiles'))
  )
    return due;
  const { paths = [] } = get(view, 'project', projectName)?.placedFiles ?? {};
  return due.filter(
    (one) =>
      one.error !== undefined ||
      paths.some((last) => isSamePlace(last, one) && last.round !== one.round),
  );
}

/** Whether the tasks have their containers. A new path waits for them, because their user becomes its owner. */
function hasContainers(tasks: readonly TaskObject[]): boolean {
  const wanted = tasks.filter(
    ({ desired, status }) => desired !== 'fetched' && status.state !== 'rejected',
  );
  return (
    wanted.length > 0 &&
    wanted.every((one) => mayHaveRun(one) || !earlyStates.includes(one.status.state))
  );
}

/** Whether a move or a restore has stopped the containers, and may exchange the data. */
function isBeingReplaced(view: View, { tasks }: WantedFiles): boolean {
  const projectName = tasks[0]?.projectName ?? '';
  return (
    tasks
      .map((one) => holdOn(view, one))
      .some((hold) => hold !== undefined && hold.isOnlyRead !== true) ||
    (recordOf(view, restoreRecords, projectName)?.value.phase === 'changing' &&
      servicesOfProject(view, projectName).every((one) => one.desired !== 'running'))
  );
}

/** The files that a task has to wait for before it starts. */
export function filesAwaitedBy(
  view: View,
  service: ServiceObject,
  task: TaskObject,
): Placing | undefined {
  const paths = pathsOf(service.spec);
  if (paths.length === 0) return undefined;
  return openPlacings(view, task.projectName).find(
    (one) => one.nodeId === task.nodeId && paths.some((path) => isOverlapping(path, one.path)),
  );
}

export function placingError(
  view: View,
  { path, nodeId, projectName, error }: Placing,
): ObjectError | null {
  if (error === undefined) return null;
  const hostname = get(view, 'node', nodeId)?.hostname ?? nodeId;
  return {
    code: 'CLUSTER_FILES_NOT_PLACED',
    message: `${hostname} did not get the files of ${projectName} in ${path}: ${error}`,
    hint: 'correct that on the node; the files then arrive by themselves',
  };
}

/** Begins a new round of placing for a deployment. Restored data counts as having the files of its backup. */
export function placedAfter(
  before: PlacedFiles | undefined,
  { run, loadedFrom, source, versions, restoredFrom, files = {} }: PreparedDeployment,
): Pick<ProjectObject, 'placedFiles'> {
  const fills = Object.entries(files).flatMap(([key, { digest }]) => {
    const path = filledPathOf(key);
    return path === null || isSeedKey(key) ? [] : { path, digest };
  });
  const isWhole = run === undefined && (loadedFrom ?? source ?? versions ?? restoredFrom) !== undefined;
  if (!isWhole || (before === undefined && fills.length === 0)) return {};
  const restored = fills.map(({ path, digest }) => ({
    path,
    nodeId: '',
    digest,
    round: replacedRound,
    lists: [{ digest, placedMs: 0 }],
  }));
  const paths = restoredFrom === undefined ? (before?.paths ?? []) : restored;
  return { placedFiles: { round: (before?.round ?? 0) + 1, paths } };
}

/** Notes the files that containers of version 0.5 got when they started, and the paths whose data is being replaced. */
export function trackPlacedFiles(view: View, projectName: string): Change[] {
  const project = get(view, 'project', projectName);
  const wanted = wantedFilesOf(view, projectName);
  if (project === undefined || wanted.length === 0) return [];
  if (project.placedFiles === undefined) {
    const paths = wanted
      .filter((one) => one.tasks.some(mayHaveRun))
      .map(({ path, nodeId, digest }) => ({
        path,
        nodeId,
        digest,
        round: 0,
        lists: [{ digest, placedMs: 0 }],
      }));
    return [patch<'project'>(project, { placedFiles: { round: 0, paths } })];
  }
  const isReplaced = (one: PlacedPath): boolean =>
    one.round !== replacedRound &&
    wanted.some((other) => isSamePlace(one, other) && isBeingReplaced(view, other));
  if (!project.placedFiles.paths.some(isReplaced)) return [];
  const paths = project.placedFiles.paths.map((one) =>
    isReplaced(one) ? { ...one, round: replacedRound } : one,
  );
  return [patch<'project'>(project, { placedFiles: { ...project.placedFiles, paths } })];
}

/** The lists that the data of a path got before it came to this node. Empty if the node has placed them itself. */
export function inheritedLists(view: View, placing: Placing): PlacedPath['lists'] {
  const paths = get(view, 'project', placing.projectName)?.placedFiles?.paths ?? [];
  if (paths.some((one) => isSamePlace(one, placing) && one.lists.length > 0)) return [];
  const former = paths.findLast(
    (one) => one.path === placing.path && !isInUse(view, placing.projectName, one),
  );
  return former !== undefined && (isInData(view, placing) || former.nodeId === '') ? former.lists : [];
}

/** Whether a path lies in the application's data, and so moves with it. One that containers only read stays behind. */
export function isInData(
  view: View,
  { projectName, path }: Pick<Placing, 'projectName' | 'path'>,
): boolean {
  return locationsOf(view, projectName).some((one) => one.kind === 'path' && isWithin(one.source, path));
}

export type Placed =
  | (Pick<PlacedPath, 'hasFiles' | 'outcome'> & Omit<PlacedList, 'digest'>)
  | { readonly error: string };

/** Records an attempt to place files. A success also forgets the nodes that the data has left. */
export function decidePlaced(view: View, placing: Placing, result: Placed): Change[] {
  const { projectName, path, nodeId, digest, round } = placing;
  const project = get(view, 'project', projectName);
  if (project === undefined) return [];
  const before = project.placedFiles ?? { round, paths: [] };
  const own = before.paths.find((one) => isSamePlace(one, placing))?.lists ?? [];
  const others = before.paths.filter((one) => !isSamePlace(one, placing));
  const attempt = { path, nodeId, digest, round };
  if ('error' in result)
    return [
      patch<'project'>(project, {
        placedFiles: { ...before, paths: [...others, { ...attempt, lists: own, error: result.error }] },
      }),
    ];
  const { placedMs, isUnversioned = false, ...facts } = result;
  const former = [...inheritedLists(view, placing), ...own];
  const lists =
    former.at(-1)?.digest === digest
      ? former
      : [...former, { digest, placedMs, isUnversioned }].slice(-listsMax);
  const isMounted = (one: PlacedPath): boolean =>
    servicesOfProject(view, projectName).some(({ spec }) => pathsOf(spec).includes(one.path));
  const kept = others.filter(
    (one) => isInUse(view, projectName, one) || (one.path !== path && isMounted(one)),
  );
  const paths = [...kept, { ...attempt, lists, ...facts }];
  return [patch<'project'>(project, { placedFiles: { ...before, paths } })];
}

/** Whether the node still has the path as the application's data, or containers that mount it. */
function isInUse(view: View, projectName: string, place: PlacedPath): boolean {
  return (
    wantedFilesOf(view, projectName).some((one) => isSamePlace(one, place)) ||
    (get(view, 'node', place.nodeId)?.data ?? []).some(
      (one) =>
        one.projectName === projectName && one.kind === 'path' && isOverlapping(one.source, place.path),
    )
  );
}

type Place = Pick<PlacedPath, 'path' | 'nodeId'>;

function isSamePlace(a: Place, b: Place): boolean {
  return a.path === b.path && a.nodeId === b.nodeId;
}
