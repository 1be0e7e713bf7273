import { type Duplex, finished } from 'node:stream';
import type { RegistryLogin } from '../../api/image-transfers.ts';
import { type RunEvent, runContainer, runService } from '../../api/runs.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import { isUp } from '../../model/container.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { sendBeats } from '../../wire/call-beats.ts';
import { encodeFrame, encodeJson, frameTypes } from '../../wire/frames.ts';
import { type Action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { attachAtStart } from './attach-at-start.ts';
import { checkFreeName } from './free-name.ts';
import { lateSession, type LateSession } from './late-session.ts';
import { attachAndStart, pathWarnings, taskOfRun } from './run-elsewhere.ts';
import { endSession, serveSession } from './serve-session.ts';
import { onNode, standaloneDeployment } from './standalone-deployment.ts';
import { waitForRemoval } from './wait-for-removal.ts';
import { credentialsOf } from '../images/image-transfers.ts';
import { loginsFor } from '../revisions/logins.ts';
import { ofProject } from '../projects/deploy.ts';
import { up } from '../projects/deployment/up.ts';
import { nodeOfRun } from '../../cluster/decide/locations/run-node.ts';

export const runActions: readonly Action[] = [
  managerAction(runContainer, async (context, { body: { container, logins = [], ...how } }, caller) => {
    const credentials = credentialsOf(logins);
    const project = { name: '', services: { own: container.service } };
    const nodeId = nodeOfRun(
      context.queries.view(),
      { project, run: { service: 'own' } },
      context.nodeId,
    );
    return serving({ ...caller, context, ...how, logins, runNodeId: nodeId }, async (report) => {
      if (container.name !== null) checkFreeName(context, container.name);
      return standaloneDeployment({ ...context, nodeId }, container, { ...caller, credentials, report });
    });
  }),
  managerAction(
    runService,
    async (context, { project, body: { deployment, logins: given, ...how } }, caller) => {
      const logins = loginsFor(context, { deployment, logins: given });
      const runNodeId = nodeOfRun(context.queries.view(), deployment, context.nodeId);
      return serving({ ...caller, context, ...how, logins, runNodeId }, async () => {
        const wanted = ofProject(deployment, project);
        return how.isAttached || runNodeId !== context.nodeId ? runOnNode(wanted, runNodeId) : wanted;
      });
    },
  ),
];

/** To attach to the start of a container, the daemon has to know its node. */
export function runOnNode(deployment: Deployment, nodeId: string): Deployment {
  const { project, run } = deployment;
  const service = project.services[run?.service ?? ''];
  if (run === undefined || service === undefined) return deployment;
  const services = { ...project.services, [run.service]: onNode(service, nodeId) };
  return { ...deployment, project: { ...project, services } };
}

type Run = Caller & {
  readonly context: ManagerContext;
  readonly isStarted: boolean;
  readonly isAttached: boolean;
  readonly logins: readonly RegistryLogin[];
  /** This node, or the one with its data. */
  readonly runNodeId: string;
};

type Report = (event: RunEvent) => void;

function serving(run: Run, prepare: (report: Report) => Promise<Deployment>) {
  return async (socket: Duplex, head: Uint8Array): Promise<void> => {
    const report: Report = (event) => void socket.write(encodeJson(frameTypes.event, event));
    if (run.runNodeId !== run.context.nodeId)
      return prepare(report)
        .then((deployment) => runElsewhere(run, { deployment, report }, { socket, head }))
        .catch((error: unknown) =>
          endSession(socket.resume(), {
            error: isAppError(error) ? error : { code: 'BASE_INTERNAL', message: String(error) },
          }),
        );
    const late = lateSession();
    prepare(report)
      .then((deployment) => runOne(run, { deployment, late, report }, socket))
      .then(late.end, late.fail);
    await serveSession(late.session, socket, head);
  };
}

type Running = { readonly deployment: Deployment; readonly late: LateSession; readonly report: Report };

/**
 * Deploys the container after its dependencies, and returns its exit code if the client is attached. If it
 * can't be created or started, or an attached client leaves before its start, the container is removed again.
 */
async function runOne(run: Run, { deployment, late, report }: Running, socket: Duplex): Promise<number> {
  const { context, signal } = run;
  const name = nameOf(deployment);
  let [containerId, taskId] = ['', ''];
  if (run.isAttached) noticeLeaving(socket, context.clock, () => containerId === '');
  const { exitCode: ended, stopListening } = attachAtStart(context.engine, {
    matches: (id) => context.engine.containers.get(id)?.name === name,
    onStart: (id, attach) => {
      containerId = id;
      taskId = context.queries.taskOfContainer(id)?.id ?? '';
      report({ kind: 'container', id, name });
      if (run.isAttached) late.begin(attach());
    },
    signal,
  });
  try {
    const deploying = deploy(run, deployment, report);
    if (!run.isAttached) {
      await deploying;
      if (!run.isStarted) reportCreated(context, name, report);
      return 0;
    }
    const exitCode = await Promise.race([ended, deploying.then(() => ended)]);
    // A short command may end before the surplus containers of its dependencies are gone.
    const isSurplus = ({ id, desired }: TaskObject): boolean => desired === 'removed' && id !== taskId;
    // If the client has left before the start, the deployment has to be stored before it can be removed.
    if (containerId === '' || context.queries.tasks(deployment.project.name).some(isSurplus))
      await deploying;
    if (containerId === '')
      throw new AppError({
        code: 'WIRE_LOST',
        message: 'the client has left before the container started',
      });
    if (deployment.run?.isAutoRemoved === true)
      await removed(context, deployment, { containerId, taskId, signal });
    return exitCode;
  } catch (error) {
    run.noteRefusal?.(error);
    await rollBack(context, deployment);
    throw error;
  } finally {
    stopListening();
  }
}

/** Runs the container on another node, which then serves the client. A client that leaves doesn't cancel the run. */
async function runElsewhere(
  run: Run,
  { deployment, report }: Omit<Running, 'late'>,
  client: { readonly socket: Duplex; readonly head: Uint8Array },
): Promise<void> {
  const { context, isAttached, isStarted } = run;
  for (const event of pathWarnings(deployment, context.node(run.runNodeId).hostname))
    report({ kind: 'change', event });
  try {
    await deploy({ ...run, isStarted: isStarted && !isAttached }, deployment, report);
    const task = taskOfRun(context, deployment);
    report({ kind: 'container', id: task?.containerId ?? '', name: nameOf(deployment) });
    if (isAttached && task !== undefined) await attachAndStart(context, run, { task, ...client });
    else endSession(client.socket.resume(), { exitCode: 0 });
  } catch (error) {
    run.noteRefusal?.(error);
    await rollBack(context, deployment);
    throw error;
  }
}

/** Short, because over TCP only the second write to a client that has left fails. */
const probeMs = 50;

/**
 * Aborts the call if its client leaves while `isWaiting`. A client that has stopped writing may still be reading, so
 * only a failed write shows that it has left. The writes are empty output, which every client understands.
 */
function noticeLeaving(socket: Duplex, clock: Clock, isWaiting: () => boolean): void {
  const empty = encodeFrame(frameTypes.stdout, new Uint8Array(0));
  finished(socket, { writable: false }, () => {
    if (isWaiting() && socket.writable) socket.write(empty);
    sendBeats(socket, clock, () => (isWaiting() ? empty : null), probeMs);
  });
}

type Ended = {
  readonly containerId: string;
  readonly taskId: string;
  readonly signal: AbortSignal;
};

/**
 * Resolves when nobody will find the container any more, and what it used of the host is free. A removal that
 * fails now is retried later, and doesn't affect the exit code.
 */
async function removed(context: ManagerContext, deployment: Deployment, ended: Ended): Promise<void> {
  const { lateRemovals, engine, queries, links } = context;
  const container = engine.containers.get(ended.containerId);
  // NOTE: the client may only have detached.
  const hasExited = container !== null && !isUp(container);
  const task = queries.get('task', ended.taskId);
  // In a cluster, the next call may go to another node.
  if (links === null && task !== null && hasExited && !usesHost(deployment))
    return lateRemovals?.add(task);
  await waitForRemoval({ ...context, ...ended }).catch((error: unknown) => {
    if (!isAppError(error)) throw error;
  });
}

/** Its ports and volumes are only free after its removal. */
function usesHost({ project, run }: Deployment): boolean {
  const { ports = [], volumes = [] } = project.services[run?.service ?? ''] ?? {};
  return ports.length > 0 || volumes.some((one) => one.type === 'volume');
}

function nameOf({ project, run }: Deployment): string {
  const name = project.services[run?.service ?? '']?.container_name;
  if (name !== undefined) return name;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: 'deployment.run.service must be a service of the deployment with a container_name',
    at: { kind: 'object', object: 'deployment.run.service' },
  });
}

async function deploy(run: Run, wanted: Deployment, report: Report): Promise<void> {
  const goal = run.isStarted ? 'started' : 'created';
  const deployment = { ...wanted, options: { ...wanted.options, noStart: !run.isStarted } };
  const own = `Container ${nameOf(wanted)}`;
  for await (const event of up(run.context, run, deployment, { goal })) {
    // `container` reports the container itself, and the exit code the end.
    if (event.kind === 'done' || (event.kind === 'progress' && event.id === own)) continue;
    report({ kind: 'change', event });
  }
}

function reportCreated({ engine }: ManagerContext, name: string, report: Report): void {
  const made = engine.containers.list().find((one) => one.name === name);
  if (made !== undefined) report({ kind: 'container', id: made.id, name });
}

/** Removes the container of a run. Its anonymous volumes are removed too if it has never run, or with `--rm`. */
export async function rollBack(context: ManagerContext, deployment: Deployment): Promise<void> {
  const { control, queries, lateRemovals } = context;
  const { project, run } = deployment;
  const hasRun = taskOfRun(context, deployment)?.status.startedMs != null;
  try {
    await control.remove({
      projectName: project.name,
      services: [run?.service ?? ''],
      stopGraceMs: 0,
      isStopping: true,
      removeVolumes: !hasRun || run?.isAutoRemoved === true,
    });
    for (const task of queries.tasks(project.name))
      if (task.serviceName === run?.service) lateRemovals?.add(task);
  } catch (error) {
    // It was rejected before anything was stored.
    if (
      !isAppError(error, 'CLUSTER_SERVICE_NOT_FOUND') &&
      !isAppError(error, 'CLUSTER_PROJECT_NOT_FOUND')
    )
      throw error;
  }
}
