import { stopProject } from '../../api/projects.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { ErrorCode } from '../../base/error-codes.ts';
import { graphOf } from '../../graph/graph.ts';
import { withDependencies } from '../../graph/order.ts';
import type { Project } from '../../model/project.ts';
import { replicasIn } from '../../model/services/service-kinds.ts';
import { type ApiClient, type CliContext, ExitWith, type Output } from '../context.ts';
import { followProject } from '../follow-logs.ts';
import type { SharedTerminal } from '../print/shared-terminal.ts';
import { runChange } from '../run-change.ts';
import type { AttachOptions } from './up-options.ts';

/**
 * Deploys, and prints progress until the signal aborts. Without a signal, it handles Ctrl-C itself. `onContainer` is
 * called for each progress event of a container.
 */
export type Deploy = (signal?: AbortSignal, onContainer?: () => void) => Promise<void>;

export type Attached = {
  readonly context: CliContext;
  readonly client: ApiClient;
  readonly project: Project;
  /** From `--scale`. */
  readonly scale: Readonly<Record<string, number>>;
  /** The services on the command line; empty for all. */
  readonly services: readonly string[];
  readonly attach: AttachOptions;
  readonly stopGraceMs: number | null;
  readonly terminal: SharedTerminal;
  readonly areLogsColoured: boolean;
  readonly deploy: Deploy;
};

/**
 * Follows the logs from before the first container starts until the last one has exited. The first Ctrl-C
 * stops the services in reverse order while their last output is still printed; the second kills them.
 */
export async function runAttached(run: Attached): Promise<void> {
  const { context, client, project, attach, stopGraceMs } = run;
  const { exitCodeFrom, stopOn } = attach;
  const names = attachedServices(run);
  const containers = containersOf(run, names);
  const end = new AbortController();
  const exits: Exit[] = [];
  const interrupted = Promise.withResolvers<void>();
  let interrupts = 0;
  let firstToEnd: Exit | null = null;
  let hasRun = false;
  let isDeployed = false;
  // Ctrl-C stops every service whose logs are shown.
  const stops = stopper({
    ...run,
    services: run.services.length === 0 ? [] : [...new Set([...run.services, ...names])],
    deploy: (signal) =>
      run.deploy(signal, () => {
        if (!hasRun)
          say(
            context,
            context.messages.isJson ? run.terminal.err : run.terminal.out,
            `Attaching to ${containers.join(', ')}`,
          );
        hasRun = true;
      }),
  });
  const unsubscribe = context.onInterrupt(() => {
    interrupts += 1;
    interrupted.resolve();
    if (interrupts === 1) stops.stop(stopGraceMs, 'Gracefully Stopping... press Ctrl+C again to force');
    else stops.stop(0, '');
  });
  try {
    const following = followProject({
      client,
      context,
      output: run.terminal,
      projectName: project.name,
      services: names,
      signal: end.signal,
      printer: {
        isColoured: run.areLogsColoured,
        hasPrefix: attach.hasPrefix,
        hasTimestamps: attach.hasTimestamps,
      },
      since: 'now',
      untilAllExited: true,
      expected: containers,
      // Until then, the progress shows what is recreated.
      isRecreationShown: () => isDeployed,
      onExit: ({ service, exitCode, isRestarting }) => {
        // A container that restarts has not ended, unless `--exit-code-from` asks for its result in this deployment.
        if (isRestarting && !(hasRun && service === exitCodeFrom)) return;
        exits.push({ service, exitCode });
        const isEnd =
          stopOn === 'exit' || service === exitCodeFrom || (stopOn === 'failure' && exitCode !== 0);
        if (!stops.isStopping() && isEnd) {
          firstToEnd = { service, exitCode };
          stops.stop(stopGraceMs, 'Aborting on container exit...');
        }
        if (!stops.isStopping() && areOnlyDependenciesLeft(run, exits)) end.abort();
      },
    });
    try {
      await stops.deploy();
      isDeployed = true;
    } catch (error) {
      // Everything has stopped by the time the prompt returns.
      if (interrupts > 0)
        await stops.done().catch((reason: unknown) => passOver(reason, 'CLUSTER_PROJECT_NOT_FOUND'));
      if (interrupts > 0 || !stops.isStopping()) {
        // The logs end by themselves once the containers have exited. If none ran, they would never end.
        if (interrupts > 0 && hasRun) await within(lastOutputMsMax, following);
        end.abort();
        await following.catch(() => undefined);
        throw interrupts > 0 ? new ExitWith(130) : error;
      }
    }
    // If everything is scaled to zero, no container ever exits.
    if (!hasRun) end.abort();
    await Promise.race([following, interrupted.promise]);
    await stops.done();
    // After Ctrl-C, the logs may still wait for a container that has never run.
    await within(lastOutputMsMax, following);
  } finally {
    end.abort();
    unsubscribe();
  }
  // A cancelled CI job must not pass, whatever the exit codes of the stopped services are.
  if (interrupts > 0) throw new ExitWith(130);
  const exitCode = exitCodeOf(exitCodeFrom, firstToEnd, exits);
  if (exitCode !== 0) throw new ExitWith(exitCode);
}

type Exit = { readonly service: string; readonly exitCode: number };

/**
 * The exit code of the command: that of the service `from`, or else that of the first service to end.
 * Errors: CLI_NO_CONTAINER if `from` has not run, because another service ended first.
 */
function exitCodeOf(from: string | null, firstToEnd: Exit | null, exits: readonly Exit[]): number {
  const exit = from === null ? firstToEnd : exits.find((one) => one.service === from);
  if (exit != null || firstToEnd === null) return exit?.exitCode ?? 0;
  throw new AppError({
    code: 'CLI_NO_CONTAINER',
    message: `service ${from} has not run, because ${firstToEnd.service} exited first (${firstToEnd.exitCode})`,
    hint: `to ignore the exits of other services: flotilla compose up --exit-code-from ${from} ${from}`,
  });
}

/** `--attach-dependencies` only adds logs: the command still ends with the services that it names. */
function areOnlyDependenciesLeft(run: Attached, exits: readonly Exit[]): boolean {
  const hasEnded = (name: string): boolean =>
    exits.filter((one) => one.service === name).length >= containersOf(run, [name]).length;
  return run.attach.withDependencies && run.services.length > 0 && run.services.every(hasEnded);
}

const lastOutputMsMax = 2000;

/** Waits until `work` settles, for at most `maxMs`. */
async function within(maxMs: number, work: Promise<void>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await Promise.race([
    work.catch(() => undefined),
    new Promise<void>((resolve) => void (timer = setTimeout(resolve, maxMs))),
  ]);
  clearTimeout(timer);
}

function say(context: CliContext, target: Output, text: string): void {
  void target.write(context.messages.isJson ? `${JSON.stringify({ tail: true, text })}\n` : `${text}\n`);
}

type Stopper = {
  readonly deploy: () => Promise<void>;
  readonly stop: (graceMs: number | null, words: string) => void;
  readonly isStopping: () => boolean;
  readonly done: () => Promise<void>;
};

/**
 * Deploys and stops the services. A later stop speeds up an earlier one. Progress is printed for one
 * operation at a time, so a stop replaces that of the deployment.
 */
function stopper({ context, client, project, terminal, services, deploy }: Attached): Stopper {
  const knownServices = Object.keys(project.services);
  let telling = new AbortController();
  let isStopping = false;
  let reported: Promise<void> = Promise.resolve();
  return {
    deploy: () => (reported = deploy(telling.signal)),
    isStopping: () => isStopping,
    stop: (graceMs, words) => {
      const before = reported;
      isStopping = true;
      telling.abort();
      telling = new AbortController();
      const { signal } = telling;
      const stop = async (): Promise<void> => {
        await before.catch(() => undefined);
        if (words !== '') say(context, context.err, words);
        await runChange({
          context,
          printer: terminal.printer('stop'),
          call: (end) =>
            client.events(
              stopProject,
              { project: project.name, body: { services, knownServices, graceMs } },
              end,
            ),
          signal,
        });
      };
      reported = stop();
      // Only the error of the last operation matters: the earlier ones were interrupted.
      reported.catch(() => undefined);
    },
    done: async () => {
      for (let one: Promise<void> | null = null; one !== reported;) {
        one = reported;
        await one.catch((error: unknown) => {
          if (one === reported) throw error;
        });
      }
    },
  };
}

function passOver(error: unknown, code: ErrorCode): void {
  if (!isAppError(error, code)) throw error;
}

/** The names of the containers that will run, as in the prefixes of their output. */
function containersOf({ project, scale }: Attached, services: readonly string[]): readonly string[] {
  return services.flatMap((name) => {
    const service = project.services[name];
    const count = scale[name] ?? replicasIn(service ?? {});
    return Array.from(
      { length: count },
      (_, index) => service?.container_name ?? `${name}-${index + 1}`,
    );
  });
}

function attachedServices({ project, services, attach }: Attached): readonly string[] {
  const { only, exitCodeFrom } = attach;
  const without = new Set(attach.without);
  const selected = attach.withDependencies
    ? withDependencies(graphOf(project), services, { withOptional: true })
    : services;
  const base = only.length > 0 ? only : services.length > 0 ? selected : Object.keys(project.services);
  const named = [...base, ...without, ...(exitCodeFrom === null ? [] : [exitCodeFrom])];
  const unknown = named.find((name) => project.services[name] === undefined);
  if (unknown !== undefined) {
    const hint = `services: ${Object.keys(project.services).join(', ')}`;
    throw new AppError({ code: 'CLI_NO_SUCH_SERVICE', message: `no such service: ${unknown}`, hint });
  }
  const shown = base.filter(
    (name) => !without.has(name) && (only.length > 0 || project.services[name]?.attach !== false),
  );
  // `--exit-code-from` needs to see its service exit.
  return exitCodeFrom === null || shown.includes(exitCodeFrom) ? shown : [...shown, exitCodeFrom];
}
