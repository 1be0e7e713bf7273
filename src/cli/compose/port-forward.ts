import { forwardPorts } from '../commands/remote/port-forward.ts';
import type { CliContext } from '../context.ts';
import { runningContainer } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { indexFlag } from './options.ts';
import { projectNameOf } from './project-name.ts';

export async function portForward(
  context: CliContext,
  flags: ComposeFlags,
  { service, ports }: { readonly service: string; readonly ports: readonly string[] },
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const index = indexFlag(options);
  const project = await projectNameOf(context, flags);
  await forwardPorts(
    context,
    { ports, address: String(options['address']) },
    async (client) => (await runningContainer(client, project, { service, index })).name,
  );
}
