import { isUp } from '../../model/container.ts';
import { type ContainerSummary, removeContainer } from '../../api/containers.ts';
import { removeServices } from '../../api/projects.ts';
import { type ChangeEvent, isInPhase } from '../../model/progress.ts';
import { projectLabel } from '../../model/services/compose-labels.ts';
import type { CliContext } from '../context.ts';
import { confirmAsDocker } from '../prompt.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { runChange } from '../run-change.ts';
import { isOneOff, withOneOffs } from './containers.ts';
import { type ComposeFlags, dryRunOf } from './flags.ts';
import { activeProjectOf } from './project-name.ts';

/** Removes the stopped containers of services, until the next `up`. Those of `compose run` stay. */
export async function rm(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const modes = printModes(context, flags);
  const project = await activeProjectOf(context, flags, services);
  const client = await context.daemon();
  const containers = (await withOneOffs(client, project, services)).filter((one) => !isOneOff(one));
  const [stop, volumes] = [options['stop'] === true, options['volumes'] === true];
  const busy = new Set(stop ? [] : containers.filter(isBusy).map((one) => one.serviceName));
  const whole = containers.filter((one) => !busy.has(one.serviceName));
  const replicas = containers.filter(
    (one) => busy.has(one.serviceName) && !isBusy(one) && staysGone(one),
  );
  const names = [...whole, ...replicas].map((one) => one.name);
  if (names.length === 0) return context.err.write('No stopped containers\n');
  const notice = `Going to remove ${names.join(', ')}\n`;
  if (options['force'] === true) await context.out.write(notice);
  else if (!(await confirmAsDocker(context, `${notice}Are you sure? [y/N] `))) return;
  async function* removals(signal: AbortSignal): AsyncIterable<ChangeEvent> {
    for (const { name } of replicas) {
      yield { kind: 'progress', id: `Container ${name}`, status: 'working', text: 'Removing' };
      if (flags.dryRun !== true)
        await client.call(removeContainer, { name, volumes, release: true }, signal);
      yield { kind: 'progress', id: `Container ${name}`, status: 'done', text: 'Removed' };
    }
    const named = [...new Set(whole.flatMap((one) => one.serviceName ?? []))];
    const body = { services: named, stop, volumes, ...dryRunOf(flags) };
    if (named.length === 0) return yield { kind: 'done' };
    for await (const event of client.events(removeServices, { project: project.name, body }, signal))
      if (stop || !isInPhase(event, 'Stopping', 'Stopped')) yield event;
  }
  await runChange({ context, printer: progressPrinter(context, modes, 'remove'), call: removals });
}

function isBusy(one: ContainerSummary): boolean {
  return isUp(one) || one.state === 'restarting';
}

/** In a cluster or a stack, a running service would replace the container. Other nodes' containers have no labels. */
function staysGone({ labels }: ContainerSummary): boolean {
  return projectLabel in labels && !('com.docker.swarm.task.id' in labels);
}
