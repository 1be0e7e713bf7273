import { inspectData } from '../api/data.ts';
import { inspectNode } from '../api/nodes.ts';
import { describeServices } from '../api/service-details.ts';
import { AppError } from '../base/app-error.ts';
import { noSuch } from '../base/error-fact.ts';
import { dataJson } from '../docker/swarm/data.ts';
import type { ApiClient } from './context.ts';
import { inspectedNode } from './print/node-text.ts';
import { inspectedService } from './print/service-text.ts';
import { describeService, findTask } from './service-names.ts';
import { taskJson, tasksOf } from '../docker/swarm/tasks.ts';
import { serviceNameOf, slotNameOf } from '../model/services/names.ts';

/**
 * What `flotilla inspect` shows of the objects that only managers know, with Docker's field names. Errors: *_NOT_FOUND,
 * CLI_NO_SUCH_OBJECT, DAEMON_NOT_MANAGER.
 */
export const swarmKinds: Readonly<
  Record<
    'service' | 'task' | 'node' | 'secret' | 'config',
    (client: ApiClient, name: string) => Promise<unknown>
  >
> = {
  service: async (client, name) => inspectedService(await describeService(client, name)),
  task: inspectTask,
  node: async (client, node) => inspectedNode(await client.call(inspectNode, { node })),
  secret: async (client, name) => dataJson(await client.call(inspectData, { kind: 'secret', name })),
  config: async (client, name) => dataJson(await client.call(inspectData, { kind: 'config', name })),
};

async function inspectTask(client: ApiClient, reference: string): Promise<unknown> {
  const missing = new AppError({ code: 'CLI_NO_SUCH_OBJECT', ...noSuch('task', reference) });
  const summary = await findTask(client, reference, { former: true });
  if (summary === null) throw missing;
  const name = serviceNameOf(summary);
  const { services, networks } = await client.call(describeServices, { service: [name], tasks: true });
  const task = tasksOf(services).find((one) => one.task.summary.id === summary.id);
  if (task === undefined) throw missing;
  const json = taskJson(task, new Map(networks.map((one) => [one.id, one])));
  // Unlike Docker's API, the command names the task, and always shows the slot and the node.
  return {
    ...json,
    Name: slotNameOf(name, summary.slot),
    Slot: summary.slot,
    NodeID: summary.nodeId ?? '',
  };
}
