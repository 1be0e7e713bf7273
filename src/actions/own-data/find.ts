import { findOwnData } from '../../api/own-data.ts';
import { listVolumes } from '../../api/volumes.ts';
import { hasUsers } from '../../cluster/decide/users.ts';
import { copyLabels, isOldCopy, isUnknownCopy } from '../../model/data/data-hold.ts';
import { type OwnData, ownDataLabels } from '../../model/data/own-data.ts';
import { supports } from '../../model/node-version.ts';
import type { VolumeObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { answersOf, askNodes } from '../ask-nodes.ts';
import type { ManagerContext } from '../context.ts';

const answerMsMax = 5_000;

/** The tasks of an application's services that are not on their way out. */
export function lastingTasks({ queries }: ManagerContext, project: string): TaskObject[] {
  return queries
    .tasks(project)
    .filter(
      (one) => one.desired !== 'removed' && queries.get('service', one.serviceId)?.run === undefined,
    );
}

/** The databases and uploads that the containers of these tasks have written outside of their volumes. */
export async function ownDataOf(
  context: ManagerContext,
  tasks: readonly TaskObject[],
): Promise<OwnData[]> {
  return (await writtenOutsideBy(context, tasks)).filter((one) => one.isUnknown !== true);
}

/** Like `ownDataOf`, but includes the files of an unknown kind. Both skip the nodes that don't answer. */
export async function writtenOutsideBy(
  context: ManagerContext,
  tasks: readonly TaskObject[],
): Promise<OwnData[]> {
  const byNode = Map.groupBy(tasks, (one) => one.nodeId);
  const results = await askNodes(context, {
    nodes: context.queries.all('node').filter((one) => byNode.has(one.id) && supports(one, 'ownData')),
    msMax: answerMsMax,
    ask: (node, late) => {
      const containers = Object.fromEntries(
        (byNode.get(node.id) ?? []).map((one) => [one.containerId, []]),
      );
      return node.call(findOwnData, { body: { containers } }, late);
    },
  });
  return [...answersOf(results).values()].flat();
}

/**
 * Gives records to the volumes in which nodes have saved such data by themselves, so that commands find them. Deletes
 * the records of the copies that have given way to newer ones, and returns them.
 */
export async function syncSavedData(context: ManagerContext): Promise<VolumeObject[]> {
  const { queries, resources } = context;
  const copies = queries
    .all('volume')
    .filter(
      (one) =>
        one.desired === 'present' && isUnknownCopy(one) && !hasUsers(queries.view(), 'volumes', one.id),
    );
  // A volume that is removed while the nodes answer must not get its record back.
  const known = new Set(queries.all('volume').map((one) => one.name));
  const lists = answersOf(
    await askNodes(context, {
      nodes: queries.all('node'),
      msMax: answerMsMax,
      ask: (node, late) => node.call(listVolumes, {}, late),
    }),
  );
  for (const [nodeId, volumes] of lists)
    for (const { name, labels } of volumes)
      if (
        ownDataLabels.run in labels &&
        isOldCopy({ labels }) &&
        !known.has(name) &&
        !queries.all('volume').some((one) => one.name === name)
      )
        await resources.createVolume({
          name,
          labels,
          nodeId,
          ownerName: labels[copyLabels.owner]?.split('/')[0] ?? null,
        });
  const gone = copies.filter(
    ({ name, nodeId }) => lists.get(nodeId ?? '')?.every((one) => one.name !== name) === true,
  );
  for (const { name, nodeId } of gone) await resources.removeVolume({ name, nodeId: nodeId ?? '' });
  return gone;
}
