import type { Duplex } from 'node:stream';
import { attachToContainer } from '../../api/containers.ts';
import { isAppError } from '../../base/app-error.ts';
import { pathsOf } from '../../model/data/mount-kinds.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { follow } from '../projects/follow-change.ts';

/** Containers of `run` and `compose run` whose data is on another node than the manager that got the command. */

export function taskOfRun(
  { queries }: ManagerContext,
  { project, run }: Deployment,
): TaskObject | undefined {
  return queries.tasks(project.name).findLast((one) => one.serviceName === run?.service);
}

/** Whoever types `-v $PWD:/backup` expects the files on their own machine. */
export function pathWarnings({ project, run }: Deployment, hostname: string): ChangeEvent[] {
  const paths = run?.of === null ? pathsOf(project.services[run.service] ?? {}) : [];
  return paths.map((source) => ({
    kind: 'warning',
    code: 'CLUSTER_TIED_TO_NODE',
    message: `the container runs on ${hostname}, which has its volume: ${source} is a path on that node`,
  }));
}

/** Connects the client with a container that has been created, and then starts it. */
export async function attachAndStart(
  context: ManagerContext,
  caller: Caller,
  {
    task,
    socket,
    head,
  }: { readonly task: TaskObject; readonly socket: Duplex; readonly head: Uint8Array },
): Promise<void> {
  const { projectName, serviceName, containerId: name } = task;
  const serve = await context
    .node(task.nodeId)
    .connect(attachToContainer, { name, body: { isStarted: true } }, caller.signal);
  const served = serve(socket, head);
  const start = () => context.control.start({ projectName, services: [serviceName] });
  try {
    for await (const _ of follow(context, caller, projectName, 'started', null, start));
  } catch (error) {
    // With `--rm`, it may be gone by now. The client gets its exit code from the node.
    if (!isAppError(error, 'CLUSTER_OVERRULED')) throw error;
  }
  await served;
}
