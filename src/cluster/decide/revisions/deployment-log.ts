import { shorten } from '../../../base/shorten.ts';
import type { RevisionObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import {
  get,
  revisionsOfProject,
  servicesOfProject,
  tasksOfService,
  type View,
} from '../../state/view.ts';
import { deployedMsOf } from '../revisions.ts';
import { maskSecrets } from './hidden-secrets.ts';

type Step = { readonly timeMs: number; readonly text: string };

const stepsMax = 20;
const errorCharsMax = 3_000;

/**
 * The log of a deployment: what its containers have done, and why it has failed. It is read from the tasks and stored
 * with the result, so it costs no write of its own, and needs no command that waits.
 */
export function writeLog(view: View, revision: RevisionObject, error?: string): string[] {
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
    ...(error === undefined
      ? []
      : shorten(`error: ${maskSecrets(view, projectName, error)}`, errorCharsMax).split('\n')),
  ];
}

/** The stored log of a revision, or what its running deployment has done so far. */
export function logOf(view: View, revision: RevisionObject): readonly string[] {
  const { deployment, projectName } = revision;
  const isRunning =
    deployment?.result === 'running' && revisionsOfProject(view, projectName)[0] === revision;
  return isRunning ? writeLog(view, revision) : (deployment?.log ?? []);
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
