import { attachTo } from '../attach-to.ts';
import type { CliContext } from '../context.ts';
import { runningContainer } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { indexFlag, text } from './options.ts';

export async function attach(
  context: CliContext,
  flags: ComposeFlags,
  service: string,
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const index = indexFlag(options);
  const project = await projectNameOf(context, flags);
  const { id } = await runningContainer(await context.daemon(), project, { service, index });
  await attachTo(context, id, {
    isStarted: false,
    isInteractive: options['stdin'] !== false,
    isProxying: options['sigProxy'] !== false,
    keys: text(options['detachKeys']),
  });
}
