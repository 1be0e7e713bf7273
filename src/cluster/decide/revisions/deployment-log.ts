import type { RevisionObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { deployedMsOf } from '../revisions.ts';

type Step = { readonly timeMs: number; readonly text: string };

const stepsMax = 20;

/**
 * The log of a deployment: what its containers have done. It is read from the tasks and stored
 * with the result, so it costs no write of its own, and needs no command that waits.
 */
export function writeLog(view: View, revision: RevisionObject): string[] {
  const { projectName } = revision;
  const startedMs = deployedMsOf(revision);
  const all = servicesOfProject(view, projectName)
    .flatMap((one) => (one.run === undefined ? tasksOfService(view, one.id) : []))
    .flatMap((task) => stepsOf(view, task))
    .filter((one) => one.timeMs >= startedMs)
    .sort((a, b) => a.timeMs - b.timeMs);
  // A start is also known to the task that has taken its place.
  const steps = [...new Map(all.map((one) => [`${one.timeMs} ${one.text}`, one])).values()];
  return [
    ...(steps.length > stepsMax ? ['(earlier lines are not kept)'] : []),
    ...steps
      .slice(-stepsMax)
      .map(({ timeMs, text }) => `+${((timeMs - startedMs) / 1000).toFixed(1)}s ${text}`),
  ];
}

/** The stored log of a revision with its error, or what its running deployment has done so far. */
export function logOf(view: View, revision: RevisionObject): readonly string[] {
  const { result, log = [], error } = revision.deployment ?? {};
  if (result === 'running') return writeLog(view, revision);
  return error === undefined ? log : [...log, ...`error: ${error.message}`.split('\n')];
}

function stepsOf(
  view: View,
  { containerName, nodeId, status, rollout, otherStarts = [] }: TaskObject,
): Step[] {
  const placeOf = (id: string | null): string =>
    view.tables.node.size > 1 ? ` on ${get(view, 'node', id ?? '')?.hostname ?? '?'}` : '';
  const times: readonly (readonly [number | null | undefined, string])[] = [
    ...otherStarts.map((one) => [one.startedMs, `started${placeOf(one.nodeId)}`] as const),
    [status.startedMs, `${status.restarts === 0 ? 'started' : 'started again'}${placeOf(nodeId)}`],
    [rollout?.readyMs, 'is ready'],
    [status.exitCode === null ? null : status.finishedMs, `exited (${status.exitCode})`],
  ];
  return times.flatMap(([timeMs, text]) =>
    timeMs == null ? [] : { timeMs, text: `${containerName} ${text}` },
  );
}
