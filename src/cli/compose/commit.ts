import { commitFrom } from '../commands/commit.ts';
import type { CliContext } from '../context.ts';
import { someContainer } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { indexFlag } from './options.ts';

/** Creates an image from a service's container, running or not. */
export async function commit(
  context: CliContext,
  flags: ComposeFlags,
  { service, reference }: { readonly service: string; readonly reference: string | undefined },
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const index = indexFlag(options);
  const project = await projectNameOf(context, flags);
  const client = await context.daemon();
  const { id } = await someContainer(client, project, { service, index });
  context.out.write(`${await commitFrom(client, { name: id, reference }, options)}\n`);
}
