import { exempting } from '../../agent/exemptions.ts';
import type { Duplex } from 'node:stream';
import {
  attachToContainer,
  inspectContainer,
  killContainer,
  pruneContainers,
  renameContainer,
  restartContainer,
  startContainer,
  stopContainer,
  waitForContainer,
} from '../../api/containers.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { waitUntil } from '../../base/wait-until.ts';
import { knownSignal } from '../../engine/container/known-signal.ts';
import { isUp } from '../../model/container.ts';
import type { ControlResponse } from '../../manager/control.ts';
import { type Action, action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import { asManager, type ManagerContext } from '../context.ts';
import { pruneContainers as pruneStopped } from './prune-containers.ts';
import { endSession } from './serve-session.ts';
import { findAnywhere, type KnownContainer } from './summaries.ts';
import { exitOf, mayRunOutOfReach, nodeIsDown } from './container-exit.ts';
import { follow } from '../projects/follow-change.ts';
import { startConfirmed } from '../projects/lost-nodes.ts';
import { refusePaused } from '../projects/paused-containers.ts';
import { guestOf } from '../../model/services/compose-labels.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { signalNumber } from '../../os/spawn.ts';
import { admitStart } from '../policy/admit.ts';
import { noteStart } from './failed-starts.ts';
import { checkFreeName } from './free-name.ts';
import { updateContainerAction } from './update-container.ts';
import { startStandalone } from './start-standalone.ts';
import { isServedFormer } from '../../cluster/decide/updates/restarts.ts';
import { getsSuccessor } from './swarm-containers.ts';
import { waitForRemoval } from './wait-for-removal.ts';
import { exitReported } from './watch-container.ts';

/**
 * `start`, `stop` and similar commands for one container. They change the desired state of its service, which
 * is the container's own one for `run`, or that of the container alone if the service has several.
 */
export const containerCommandActions: readonly Action[] = [
  managerAction(startContainer, (context, input, caller) =>
    onContainer(context, input, (container) => {
      if (container.state === 'paused') refusePaused([container.name]);
      return start(context, container, caller);
    }),
  ),
  managerAction(stopContainer, (context, input, caller) =>
    onContainer(context, input, async (container) => {
      const isUnexpected = isUp(container) && getsSuccessor(context.queries, container.id);
      await stop(context, { ...container, how: input }, caller);
      if (isUnexpected)
        caller.warn(
          `${container.name} stays stopped, and no other container replaces it; ` +
            `to start it: flotilla start ${container.name}`,
        );
    }),
  ),
  managerAction(restartContainer, (context, input, caller) =>
    onContainer(context, input, async (container) => {
      const options = stopOptionsOf(input);
      await takeSlot(context, container, caller);
      // After a start that has failed, a restart of its service would replace the container.
      if (['created', 'exited'].includes(container.state) && standaloneTask(context, container) !== null)
        await start(context, container, caller);
      else
        await reach(context, caller, { ...container, action: 'restart', options }, (scope) =>
          context.control.restart({ ...scope, ...options, withDependents: false }),
        );
      context.eventLog.addOfContainer(container.id, 'restart', {});
    }),
  ),
  action(killContainer, async (context, { name, signal = 'KILL' }, caller) => {
    if (context.manager === null)
      await context.node(null).call(killContainer, { name, signal }, caller.signal);
    else await kill(asManager(context), findAnywhere(context, name), signal, caller);
    return {};
  }),
  managerAction(waitForContainer, (context, { name }, { signal }) =>
    exitOf(context, findAnywhere(context, name), signal),
  ),
  managerAction(pruneContainers, (context, { body }, { signal }) => {
    const { untilMs = null, labels = [], withoutLabels = [] } = body;
    return pruneStopped(context, { untilMs, labels, withoutLabels }, signal);
  }),
  managerAction(renameContainer, async (context, { name, to }) => {
    const { id, nodeId, name: from } = findAnywhere(context, name);
    if (from === to)
      throw new AppError({
        code: 'CLUSTER_NAME_INVALID',
        message: 'Renaming a container with the same name as its current name',
      });
    checkFreeName(context, to);
    await context.control.rename(id, to);
    if (nodeId !== null) return {};
    // The agent goes first: until it knows the new name, it would restore the old one.
    const { containers } = context.engine;
    const isRenamed = (): boolean => containers.get(id)?.name !== from;
    await waitUntil(isRenamed, containers.onEvent, { clock: context.clock, msMax: renameMsMax });
    // If the agent is still busy, rename the container here.
    await containers.rename(id, to);
    return {};
  }),
  updateContainerAction,
  action(attachToContainer, async (context, { name, body }, caller) => {
    const container = findAnywhere(context, name);
    const starter = body.isStarted === true && !isUp(container) ? asManager(context) : null;
    const isLate = starter !== null || body.isWaiting === true;
    const serve = await context
      .node(container.nodeId)
      .connect(attachToContainer, { name: container.id, body: { isStarted: isLate } }, caller.signal);
    return async (socket: Duplex, head: Uint8Array) => {
      const served = serve(socket, head);
      if (starter !== null)
        start(starter, container, caller).catch((error: unknown) => endSession(socket, { error }));
      await served;
    };
  }),
];

const renameMsMax = 2_000;

async function onContainer(
  context: ManagerContext,
  { name, noHooks }: { readonly name: string; readonly noHooks?: boolean | undefined },
  command: (container: KnownContainer) => Promise<void>,
): Promise<Record<string, never>> {
  const container = findAnywhere(context, name);
  if (noHooks === true) await exempting(container.id, 'hooks', () => command(container));
  else await command(container);
  return {};
}

/** A tool's copy of a service's container joins that service before it starts. */
async function takeSlot(
  context: ManagerContext,
  container: KnownContainer,
  caller: Caller,
): Promise<void> {
  const { queries, control } = context;
  const task = standaloneTask(context, container);
  const service = queries.get('service', task?.serviceId ?? '');
  const guest = service === null || queries.all('node').length > 1 ? null : guestOf(service);
  if (task === null || guest === null || queries.get('project', guest.projectName) === null) return;
  await admitStart(context, caller, { projectName: task.projectName, services: [task.serviceName] });
  await control.takeSlot(container.id);
}

async function start(context: ManagerContext, container: KnownContainer, caller: Caller): Promise<void> {
  // Otherwise, the store could still take it for running.
  await exitReported(context, container.id);
  await takeSlot(context, container, caller);
  const task = standaloneTask(context, container);
  if (task !== null) {
    await admitStart(context, caller, { projectName: task.projectName, services: [task.serviceName] });
    return startStandalone(context, task);
  }
  await reach(context, caller, { ...container, action: 'start', options: stopOptionsOf({}) }, (scope) =>
    startConfirmed(context, { ...scope, isAlone: true }, caller.signal),
  ).catch((error: unknown) => {
    if (isAppError(error, 'ENGINE_NAMESPACE')) noteStart(context.engine, container.id, error);
    throw error;
  });
}

function standaloneTask({ queries }: ManagerContext, { id, nodeId }: KnownContainer): TaskObject | null {
  const task = nodeId === null ? queries.taskOfContainer(id) : null;
  return task !== null && isStandalone(task.projectName) && task.desired !== 'removed' ? task : null;
}

/** After SIGKILL or its stop signal, the restart policy does not start a container again, except in a stack. */
async function kill(
  context: ManagerContext,
  container: KnownContainer,
  signal: string,
  caller: Caller,
): Promise<void> {
  const { id, nodeId } = container;
  const number = knownSignal(signal);
  const own = context.queries.taskOfContainer(id);
  const policy = context.queries.get('service', own?.serviceId ?? '')?.spec.deploy?.restart_policy;
  const task = getsSuccessor(context.queries, id) && policy?.condition !== 'none' ? own : null;
  // Between two crashes, there is no process to kill, but the restarts end.
  if ((isUp(container) || own?.status.state === 'restarting') && number === sigkill) {
    if (isUp(container)) context.eventLog.expectKill(id);
    if (task === null) return stop(context, { ...container, how: { graceMs: 0 } }, caller);
    await context.control.removeTask(task.id, { volumes: false, stopGraceMs: 0 });
    return waitForRemoval({
      ...context,
      containerId: id,
      taskId: task.id,
      signal: caller.signal,
      isElsewhere: nodeId !== null,
    });
  }
  const node = context.node(nodeId);
  const { Config, HostConfig } = await node.call(inspectContainer, { name: id }, caller.signal);
  const sent = node.call(killContainer, { name: id, signal }, caller.signal);
  const isStopSignal = number === signalNumber(Config.StopSignal ?? 'TERM');
  if (task === null && HostConfig.RestartPolicy.Name !== 'no' && isStopSignal)
    // It may be gone by then.
    exempting(id, 'restart', () => sent.then(() => stopAtExit(context, container, caller))).catch(
      () => undefined,
    );
  await sent;
}

async function stopAtExit(
  context: ManagerContext,
  container: KnownContainer,
  caller: Caller,
): Promise<void> {
  const { signal } = new AbortController();
  const restartsOf = (): number | undefined =>
    context.queries.taskOfContainer(container.id)?.restartCount;
  const restarts = restartsOf();
  for await (const _ of exitOf(context, container, signal));
  const isUntouched =
    restartsOf() === restarts && context.queries.taskOfContainer(container.id)?.desired === 'running';
  if (isUntouched) await stop(context, { ...container, how: {} }, { ...caller, signal });
}

async function stop(
  context: ManagerContext,
  container: KnownContainer & { readonly how: Parameters<typeof stopOptionsOf>[0] },
  caller: Caller,
): Promise<void> {
  const { queries, control } = context;
  const { id, name, nodeId, how } = container;
  const options = stopOptionsOf(how);
  await reach(context, caller, { id, name, action: 'stop', options }, (scope) =>
    control.stop({ ...scope, ...options }),
  );
  if (nodeId !== null && mayRunOutOfReach(queries, queries.taskOfContainer(id)))
    throw nodeIsDown(
      context.node(nodeId),
      `${name} may still run there, and is stopped when the node is back`,
    );
}

/** Errors: ENGINE_CONTAINER_SPEC for an unknown signal. */
function stopOptionsOf({
  graceMs = null,
  signal = null,
}: {
  readonly graceMs?: number | null | undefined;
  readonly signal?: string | null | undefined;
}): { readonly stopGraceMs: number | null; readonly stopSignal: string | null } {
  // SIGKILL needs no time to take effect, and ends a stop that is in progress.
  return signal !== null && knownSignal(signal) === sigkill
    ? { stopGraceMs: 0, stopSignal: null }
    : { stopGraceMs: graceMs, stopSignal: signal };
}

const sigkill = 9;

type Scope = { readonly projectName: string; readonly services: readonly string[] };

type Command = Pick<KnownContainer, 'id' | 'name'> & {
  readonly action: keyof typeof goals;
  readonly options: ReturnType<typeof stopOptionsOf>;
};

const goals = { start: 'started', stop: 'stopped', restart: 'restarted' } as const;

/** `changeService`: the command for a service that has no other container, not even a waiting successor. */
async function reach(
  context: ManagerContext,
  caller: Caller,
  { id, name, action, options }: Command,
  changeService: (scope: Scope) => Promise<ControlResponse>,
): Promise<void> {
  const task = context.queries.taskOfContainer(id);
  const service = task === null ? null : context.queries.get('service', task.serviceId);
  if (task === null || service === null)
    throw new AppError({
      code: 'DAEMON_CONTAINER_NOT_FOUND',
      message: `container ${name} does not belong to any service in the store`,
      hint: `flotilla rm -f ${name}`,
    });
  const { projectName, replicas } = service;
  if (action !== 'stop') await admitStart(context, caller, { projectName, services: [service.name] });
  const change = async (): Promise<ControlResponse> =>
    replicas <= 1 && (action === 'stop' || !isServedFormer(service, task))
      ? await changeService({ projectName, services: [service.name] })
      : {
          ...(await context.control.changeReplica({ containerId: id, action, ...options })),
          slot: task.slot,
        };
  for await (const event of follow(context, caller, projectName, goals[action], null, change))
    if (event.kind === 'warning' && event.code === 'AGENT_HOOK_FAILED')
      caller.warn(`${event.code}: ${event.message}`);
}
