import { isUp } from '../../model/container.ts';
import { killContainer } from '../../api/containers.ts';
import type { CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { change } from './change.ts';
import { withOneOffs } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { activeProjectOf } from './project-name.ts';
import { text } from './options.ts';

/** Sends a signal to containers. After SIGKILL they stay down, whatever their restart policy is. */
export async function kill(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const signal = text(options['signal']) ?? 'SIGKILL';
  const project = await activeProjectOf(context, flags, services);
  const client = await context.daemon();
  const withOrphans = options['removeOrphans'] === true || flags.areOrphansRemoved === true;
  const isForAll = withOrphans && services.length === 0;
  const all = await withOneOffs(
    client,
    isForAll ? { ...project, serviceNames: null } : project,
    services,
  );
  const running = all.filter((one) => isUp(one) || one.state === 'restarting');
  if (running.length === 0) return context.err.write('no container to kill\n');
  if (/^(?:SIG)?KILL$|^9$/i.test(signal)) {
    const names = [...new Set(running.flatMap((one) => one.serviceName ?? []))];
    return change(context, flags, 'kill', names, {});
  }
  const printer = progressPrinter(context, printModes(context, flags), 'kill');
  await eachName(
    context,
    running.map((one) => one.name),
    async (name) => {
      printer.event({ kind: 'progress', id: `Container ${name}`, status: 'working', text: 'Killing' });
      if (flags.dryRun !== true) await client.call(killContainer, { name, signal });
      printer.event({ kind: 'progress', id: `Container ${name}`, status: 'done', text: 'Killed' });
    },
  ).finally(() => printer.finish());
}
