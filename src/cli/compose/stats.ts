import { isUp } from '../../model/container.ts';
import type { CliContext } from '../context.ts';
import { showUsage } from '../show-usage.ts';
import { withOneOffs } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';

export async function stats(
  context: CliContext,
  flags: ComposeFlags,
  service: string | undefined,
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const project = await projectNameOf(context, flags);
  const client = await context.daemon();
  await showUsage({
    client,
    context,
    containers: async () => {
      const all = await withOneOffs(client, project, service === undefined ? [] : [service]);
      return options['all'] === true ? all : all.filter(isUp);
    },
    options,
  });
}
