import { pauseContainer, unpauseContainer } from '../../api/containers.ts';
import type { CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { isOneOff, withOneOffs } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { activeProjectOf } from './project-name.ts';

/** `compose pause` and `compose unpause`. */
export async function setPaused(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  isPaused: boolean,
): Promise<void> {
  const project = await activeProjectOf(context, flags, services);
  const client = await context.daemon();
  const affected = (await withOneOffs(client, project, services)).filter(
    (one) => one.state === (isPaused ? 'running' : 'paused') && !isOneOff(one),
  );
  const printer = progressPrinter(context, printModes(context, flags), isPaused ? 'pause' : 'unpause');
  const text = isPaused ? 'Paused' : 'Unpaused';
  await eachName(
    context,
    affected.map((one) => one.name),
    async (name) => {
      if (flags.dryRun !== true)
        await client.call(isPaused ? pauseContainer : unpauseContainer, { name });
      printer.event({ kind: 'progress', id: `Container ${name}`, status: 'done', text });
    },
  ).finally(() => printer.finish());
}
