import { exportContainer } from '../../api/containers.ts';
import type { CliContext } from '../context.ts';
import { archiveOutput, writeChunks } from '../write-chunks.ts';
import { someContainer } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { indexFlag } from './options.ts';

/** Writes the files of a service's container, running or not, as a tar archive. */
export async function exportFiles(
  context: CliContext,
  flags: ComposeFlags,
  service: string,
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const output = archiveOutput(options, context);
  const index = indexFlag(options);
  const project = await projectNameOf(context, flags);
  const client = await context.daemon();
  const { id } = await someContainer(client, project, { service, index });
  await writeChunks(output, client.bytes(exportContainer, { name: id }), context);
}
