import { listContainers } from '../../api/containers.ts';
import { restartProject, startProject, stopProject } from '../../api/projects.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { type ChangeEvent, isInPhase } from '../../model/progress.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import type { ProgressPrinter } from '../print/progress.ts';
import { runChange } from '../run-change.ts';
import { checkServiceNames } from '../../deploy/load-project.ts';
import { hasOtherNodes, isDeployer } from '../../deploy/other-nodes.ts';
import { activeProjectOf, type ProjectName, warnIfUnknown } from './project-name.ts';
import { secondsFlag } from './options.ts';
import { type ComposeFlags, dryRunOf } from './flags.ts';

/** `compose stop`, `start`, `restart`, and `kill` with SIGKILL, of existing containers. */
export async function change(
  context: CliContext,
  flags: ComposeFlags,
  verb: 'stop' | 'kill' | 'start' | 'restart',
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const modes = printModes(context, flags);
  const project = await activeProjectOf(context, flags, services);
  const client = await context.daemon();
  const graceMs = verb === 'kill' ? 0 : secondsFlag('--timeout', options['timeout']);
  const timeoutMs = secondsFlag('--wait-timeout', options['waitTimeout']);
  const call = (signal: AbortSignal): AsyncIterable<ChangeEvent> => {
    const target = { project: project.name };
    const selection = { services, knownServices: project.serviceNames, ...dryRunOf(flags) };
    if (verb === 'stop' || verb === 'kill')
      return client.events(stopProject, { ...target, body: { ...selection, graceMs } }, signal);
    if (verb === 'start')
      return client.events(
        startProject,
        { ...target, body: { ...selection, wait: options['wait'] === true, timeoutMs } },
        signal,
      );
    return client.events(
      restartProject,
      { ...target, body: { ...selection, graceMs, noDeps: options['deps'] === false } },
      signal,
    );
  };
  if ((verb === 'start' || verb === 'restart') && (await mayHaveCopies(client)))
    await (await import('./send.ts')).beforeStart(context, flags, { name: project.name, services });
  const printer = progressPrinter(context, modes, verb);
  const changing = runChange({ context, printer: printerFor(verb, printer), call });
  await changing.catch(async (error: unknown) => {
    // A project that isn't deployed has nothing to stop, which is not an error. It can't be started, though.
    if (!isAppError(error, 'CLUSTER_PROJECT_NOT_FOUND')) throw error;
    checkServiceNames(project.serviceNames, services);
    if (verb !== 'start') return warnIfUnknown(context, project);
    const [first] = services.length > 0 ? services : (project.serviceNames ?? []);
    if (first === undefined) throw error;
    const { code, message, hint } = error;
    throw new AppError({
      code,
      message: `service "${first}" has no container to start: ${message}`,
      hint,
    });
  });
  if (verb === 'stop' && services.length === 0) await warnOfInactive(client, project, printer);
  if (verb === 'stop' && project.hasProviders === true)
    await (await import('./providers.ts')).endProvidersOf(context, flags, { services, verb });
}

/** One machine mounts the files of its own projects where they are. If the daemon can't tell, the command says why. */
async function mayHaveCopies(client: ApiClient): Promise<boolean> {
  if (client.remoteHost !== undefined) return true;
  const answers = await Promise.all([hasOtherNodes(client), isDeployer(client)]).catch(() => [false]);
  return answers.includes(true);
}

async function warnOfInactive(
  client: ApiClient,
  { name, inactiveNames = [] }: ProjectName,
  printer: ProgressPrinter,
): Promise<void> {
  if (inactiveNames.length === 0) return;
  const running = await client.call(listContainers, { project: name });
  const left = inactiveNames.filter((service) => running.some((one) => one.serviceName === service));
  if (left.length === 0) return;
  printer.event({
    kind: 'warning',
    code: 'CLI_PROFILE_INACTIVE',
    message:
      `services of inactive profiles keep running: ${left.join(', ')} ` +
      `(to stop them: flotilla compose -p ${name} stop ${left.join(' ')})`,
  });
}

/** As in Docker Compose, `kill` has words of its own, and `start` doesn't list what is already running. */
function printerFor(verb: string, printer: ProgressPrinter): ProgressPrinter {
  return {
    ...printer,
    event: (event) => {
      if (event.kind !== 'progress') printer.event(event);
      else if (verb === 'kill' && isInPhase(event, 'Stopping', 'Stopped'))
        printer.event({ ...event, text: isInPhase(event, 'Stopped') ? 'Killed' : 'Killing' });
      else if (verb !== 'start' || !isInPhase(event, 'Running')) printer.event(event);
    },
  };
}
