import { AppError, isAppError } from '../base/app-error.ts';
import { type Clock, timeout } from '../base/clock.ts';
import { durationMs } from '../base/duration.ts';
import { seeLogs } from '../base/error-fact.ts';
import type { Log } from '../base/log.ts';
import { sha256Hex } from '../base/sha256.ts';
import type { Containers } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { builtImageId } from '../model/services/borrowed.ts';
import { isUp } from '../model/container.ts';
import { type ContainerSpec, hookLabel } from '../model/container-spec.ts';
import type { Hook, PreStartHook } from '../model/project.ts';
import { borrow } from './borrowed-mounts.ts';

/** The hooks of a service. What they print is added to the log of its container. */
export type HookContext = {
  readonly containers: Containers;
  readonly clock: Clock;
  readonly log: Log;
  readonly assigned: AssignedTask;
  /** Ends the wait for a hook. */
  readonly signal: AbortSignal;
};

type Outcome = { readonly exitCode: number | null; readonly output: string };

/** The end of a hook's output that is kept, and the part of it that an error quotes. */
const outputLengthMax = 64 * 1024;
const quotedLengthMax = 500;

/**
 * Runs the steps of `pre_start` from the first that has not succeeded, each in a container of its own. If the daemon
 * stops in the meantime, that container keeps running, and the next call waits for it. Errors: AGENT_HOOK_FAILED.
 */
export async function runPreStart(
  context: HookContext,
  progress: { readonly done: number; readonly onDone: (count: number) => void },
): Promise<void> {
  const { containers, assigned } = context;
  const { task, spec } = assigned;
  for (const [index, hook] of (spec?.pre_start ?? []).entries()) {
    if (index < progress.done || (hook.per_replica !== true && task.isFirstOfVersion !== true)) continue;
    // Volumes are filled from the service's image first, because the step may change their files or owners.
    await containers.launch(task.containerId);
    const id = stepId(assigned, index);
    await containers.create(id, stepSpec(context, hook, index));
    const outcome = await runStep(context, id);
    if (outcome.exitCode === 0) progress.onDone(index + 1);
    await removeStep(containers, id);
    conclude(context, `pre_start[${index}]`, outcome);
  }
}

/** Removes the containers of steps that were interrupted. */
export async function removePreStart({
  containers,
  assigned,
}: Pick<HookContext, 'containers' | 'assigned'>): Promise<void> {
  for (const index of (assigned.spec?.pre_start ?? []).keys())
    await removeStep(containers, stepId(assigned, index));
}

/** Errors: AGENT_HOOK_FAILED. */
export async function runPostStart(context: HookContext): Promise<void> {
  for (const [index, hook] of (context.assigned.spec?.post_start ?? []).entries())
    conclude(context, `post_start[${index}]`, await execute(context, hook));
}

/** Together, the hooks may take as long as the service's grace period. Out: why they have failed, or null. */
export async function runPreStop(given: HookContext): Promise<string | null> {
  const { containers, clock, log, assigned } = given;
  const limitMs = durationMs(assigned.spec?.stop_grace_period) ?? 10_000;
  using late = timeout(clock, limitMs);
  const context = { ...given, signal: AbortSignal.any([late, given.signal]) };
  try {
    for (const [index, hook] of (assigned.spec?.pre_stop ?? []).entries())
      conclude(context, `pre_stop[${index}]`, await execute(context, hook));
    return null;
  } catch (error) {
    given.signal.throwIfAborted();
    if (!isAppError(error) && !late.aborted) throw error;
    const message =
      isAppError(error) && !late.aborted
        ? error.message
        : `pre_stop took longer than stop_grace_period (${limitMs / 1000} s)`;
    log.warn('agent.pre-stop-failed', { container: assigned.task.containerName, message });
    containers.addToLog(assigned.task.containerId, [message.split('\n')[0] ?? '']);
    // A container that has exited by itself gets no hook.
    if (isAppError(error, 'ENGINE_CONTAINER_NOT_RUNNING')) return null;
    if (isAppError(error, 'AGENT_HOOK_FAILED')) return message;
    return `${assigned.task.containerName}: ${late.aborted ? '' : 'pre_stop could not run: '}${message}`;
  }
}

function conclude(
  { containers, assigned: { task } }: HookContext,
  name: string,
  { exitCode, output }: Outcome,
): void {
  const lines = output.split(/\r?\n/).filter((line) => line !== '');
  containers.addToLog(
    task.containerId,
    lines.map((line) => `${name}: ${line}`),
  );
  if (exitCode === 0) return;
  const quoted = lines.length === 0 ? '' : `: ${lines.slice(-3).join(' | ').slice(-quotedLengthMax)}`;
  throw new AppError({
    code: 'AGENT_HOOK_FAILED',
    message: `${task.serviceName} hook exited with status ${exitCode} (${name} of ${task.containerName})${quoted}`,
    ...seeLogs(task.containerName),
  });
}

async function execute({ containers, assigned, signal }: HookContext, hook: Hook): Promise<Outcome> {
  signal.throwIfAborted();
  const session = await containers.exec(assigned.task.containerId, {
    argv: hook.command ?? [],
    environment: environmentOf(hook),
    user: hook.user || null,
    workingDir: hook.working_dir || null,
    tty: false,
    stdin: false,
    privileged: hook.privileged ?? false,
    leavesBackground: true,
    signal,
  });
  let output = '';
  const decoder = new TextDecoder();
  session.onOutput((_, chunk) => {
    output = (output + decoder.decode(chunk, { stream: true })).slice(-outputLengthMax);
    return undefined;
  });
  const exitCode = await session.exitCode;
  signal.throwIfAborted();
  return { exitCode, output: session.failure()?.message ?? output };
}

async function runStep({ containers, signal }: HookContext, id: string): Promise<Outcome> {
  if (containers.get(id)?.state === 'created')
    await containers.start(id).catch(async (error: unknown) => {
      await removeStep(containers, id);
      throw error;
    });
  let output = '';
  const all = { follow: true, tailLines: null, sinceMs: null, untilMs: null, signal };
  for await (const line of containers.logs(id, all))
    output = `${output}${line.text}\n`.slice(-outputLengthMax);
  signal.throwIfAborted();
  const step = containers.get(id);
  return { exitCode: step === null || isUp(step) ? null : step.exitCode, output };
}

function removeStep(containers: Containers, id: string): Promise<void> {
  return containers.remove(id, { force: true, volumes: true });
}

function stepId({ task }: AssignedTask, index: number): string {
  return sha256Hex(`${task.containerId} pre_start ${index}`);
}

/** It has the network, mounts, secrets and variables of the service's container. */
function stepSpec(
  { containers, assigned }: HookContext,
  hook: PreStartHook,
  index: number,
): ContainerSpec {
  const { containerId, containerName } = assigned.task;
  const service = containers.spec(containerId);
  if (service === null || assigned.spec === null)
    throw new AppError({
      code: 'ENGINE_CONTAINER_UNKNOWN',
      message: `there is no container ${containerName}`,
    });
  const image = hook.image || service.image;
  const isOwn = image === service.image;
  const { forwarding: _, ...logging } = service.logging;
  return {
    ...service,
    ...(isOwn ? {} : { image, imageId: builtImageId(assigned.spec, image), readOnlyRootfs: false }),
    name: `${containerName}-pre-start-${index}`,
    labels: { [hookLabel]: containerId },
    entrypoint: null,
    command: hook.command,
    environment: { ...service.environment, ...environmentOf(hook) },
    user: hook.user || (isOwn ? service.user : null),
    workingDir: hook.working_dir || service.workingDir,
    privileged: hook.privileged ?? false,
    capDrop: isOwn ? service.capDrop : [],
    tty: false,
    stdinOpen: false,
    mounts: containers.mounts(containerId).map((one) => borrow(one, false)),
    healthcheck: {
      test: { kind: 'none' },
      intervalMs: null,
      timeoutMs: null,
      startPeriodMs: null,
      startIntervalMs: null,
      retries: null,
    },
    logging: { ...logging, driver: 'local' },
  };
}

function environmentOf({ environment = {} }: Hook): Record<string, string> {
  return Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) => (value === null ? [] : [[name, value]])),
  );
}
