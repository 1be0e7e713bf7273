import type { KeptPath } from '../../api/app-backups.ts';
import { measureOwnDirOnNode, removeOwnDirOnNode } from '../../api/own-dirs.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import { number, object, text } from '../../base/shape.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { type Collection, collection } from '../../model/record.ts';
import { answersOf, askNodes } from '../ask-nodes.ts';
import { defaultDirOf } from '../confine/own-dir.ts';
import type { Context, ManagerParts } from '../context.ts';

/*
 * `down -v` deletes no bind mount, so an application's own directory outlasts it. Nobody has chosen that place, so it
 * is named, listed among the kept volumes, and removed like one.
 */

type Parts = Context & Pick<ManagerParts, 'control' | 'records'>;

/** By application: the own directory that `down -v` has left. The next deployment takes it back. */
export const leftDirRecords: Collection<{ readonly dir: string; readonly sinceMs: number }> = collection(
  'left-dirs',
  object({ dir: text, sinceMs: number }),
);

const measureMsMax = 5_000;

/** Passes on the events of `down -v`, and warns before the last one if the application's own directory stays. */
export async function* noteLeftDir(
  parts: Parts,
  { projectName, signal }: { readonly projectName: string; readonly signal: AbortSignal },
  events: AsyncIterable<ChangeEvent>,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const dir = dirOf(parts, projectName);
  for await (const event of events) {
    const isOver = event.kind === 'done' && parts.queries.services(projectName).length === 0;
    const left = isOver ? await measure(parts, dir, signal) : [];
    if (left.length > 0) {
      const removal = (await record(parts, projectName, dir))
        ? `; to delete them: flotilla volume rm ${shellWord(dir)}`
        : '';
      const nodes = left.map((one) => one.node).join(', ');
      const message = `the files of the bind mounts of ${projectName} stay in ${dir} on ${nodes}${removal}`;
      yield { kind: 'warning', code: 'CLUSTER_VOLUME_KEPT', message };
    }
    yield event;
  }
}

/** Warns a deployment whose `paths` have the files of a removed application, which then no longer count as left. */
export async function* takeBackLeftDir(
  { queries, records }: Parts,
  {
    projectName,
    paths,
    isDryRun,
  }: { readonly projectName: string; readonly paths: readonly string[]; readonly isDryRun: boolean },
): AsyncGenerator<ChangeEvent, void, undefined> {
  const dir = queries.record(leftDirRecords, projectName)?.value.dir;
  if (dir === undefined || !paths.some((one) => isWithin(dir, one))) return;
  const message = `${projectName} starts with the files that its removal has left in ${dir}`;
  yield { kind: 'warning', code: 'CLUSTER_VOLUME_KEPT', message };
  if (!isDryRun) await records.edit((table) => table.remove(leftDirRecords, projectName));
}

/** `volume ls --kept` */
export async function listLeftDirs(parts: Parts, signal: AbortSignal): Promise<KeptPath[]> {
  const lists = parts.queries
    .records(leftDirRecords)
    .filter(({ key }) => !hasReturned(parts.queries, key))
    .map(({ value }) => measure(parts, value.dir, signal));
  return (await Promise.all(lists)).flat();
}

/** Returns the application that has left this directory, or null. */
export function ownerOfLeftDir({ queries }: Parts, name: string): string | null {
  const dir = name.replace(/\/+$/, '');
  return queries.records(leftDirRecords).find(({ value }) => value.dir === dir)?.key ?? null;
}

/**
 * Deletes the own directory of an application that has no containers, and forgets which nodes had its data.
 * Errors: ENGINE_VOLUME_IN_USE.
 */
export async function deleteOwnDir(
  parts: Parts,
  projectName: string,
  signal: AbortSignal,
): Promise<void> {
  const { control, queries, records } = parts;
  const dir = queries.record(leftDirRecords, projectName)?.value.dir ?? dirOf(parts, projectName);
  if (hasReturned(queries, projectName))
    throw new AppError({
      code: 'ENGINE_VOLUME_IN_USE',
      message: `${dir} is not deleted, because ${projectName} has been deployed again`,
      hint: `to give up its data, remove it first: flotilla compose -p ${projectName} down -v`,
    });
  for (const node of holdersOf(parts, dir)) {
    await parts.node(node.id).call(removeOwnDirOnNode, { body: { dir } }, signal);
    await control.updateNode(node.id, { forgottenData: pathsIn(node, dir) });
  }
  await records.edit((table) => table.remove(leftDirRecords, projectName));
}

/** Whether the application was deployed after it had left its directory. An older leader keeps the record then. */
export function hasReturned(queries: Parts['queries'], projectName: string): boolean {
  const leftMs = queries.record(leftDirRecords, projectName)?.value.sinceMs ?? Infinity;
  const deployedMs = [
    ...queries.services(projectName).map((one) => one.createdMs),
    ...queries.all('revision').flatMap((one) => (one.projectName === projectName ? one.createdMs : [])),
    ...queries
      .all('node')
      .flatMap(({ data = [] }) =>
        data.flatMap((one) => (one.projectName === projectName ? one.sinceMs : [])),
      ),
  ];
  return deployedMs.some((one) => one > leftMs);
}

export function dirOf(parts: Parts, projectName: string): string {
  return parts.queries.get('project', projectName)?.ownDir ?? defaultDirOf(parts, projectName);
}

function holdersOf({ queries }: Parts, dir: string): NodeObject[] {
  return queries.all('node').filter((node) => pathsIn(node, dir).length > 0);
}

function pathsIn({ data = [] }: NodeObject, dir: string): string[] {
  return [...new Set(data.flatMap(({ source }) => (isWithin(dir, source) ? source : [])))];
}

/** The nodes that have files in the directory. One that doesn't answer may have some. */
async function measure(parts: Parts, dir: string, signal: AbortSignal): Promise<KeptPath[]> {
  const nodes = holdersOf(parts, dir);
  const answers = answersOf(
    await askNodes(parts, {
      nodes,
      msMax: measureMsMax,
      signal,
      ask: (node, late) => node.call(measureOwnDirOnNode, { body: { dir } }, late),
    }),
  );
  return nodes
    .filter(({ id }) => answers.get(id)?.fileCount !== 0)
    .map(({ id, hostname }) => ({
      name: dir,
      path: dir,
      node: hostname,
      sizeBytes: answers.get(id)?.sizeBytes ?? null,
    }));
}

/** Records a directory that `down -v` has left. Returns false while a manager is too old for records. */
async function record({ clock, records }: Parts, projectName: string, dir: string): Promise<boolean> {
  try {
    await records.edit((table) =>
      table.put(leftDirRecords, projectName, { dir, sinceMs: clock.nowMs() }),
    );
    return true;
  } catch (error) {
    if (isAppError(error, 'MANAGER_FEATURE_LEVEL')) return false;
    throw error;
  }
}
