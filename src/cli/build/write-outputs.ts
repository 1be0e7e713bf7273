import { exportImageFiles } from '../../api/builds.ts';
import { saveImages } from '../../api/image-transfers.ts';
import { AppError } from '../../base/app-error.ts';
import { unpackInto } from '../../os/unpack-into.ts';
import { absolutePath } from '../../base/absolute-path.ts';
import { pushOne } from '../commands/push.ts';
import type { CliContext } from '../context.ts';
import { writeChunks } from '../write-chunks.ts';
import type { BuildOutput } from './outputs.ts';

/** Errors: CLI_FILE_UNWRITABLE, and those of a push. */
export async function writeOutputs(
  outputs: readonly BuildOutput[],
  {
    context,
    image,
    references,
    isQuiet,
  }: {
    readonly context: CliContext;
    readonly image: string;
    readonly references: readonly string[];
    readonly isQuiet: boolean;
  },
): Promise<void> {
  const client = await context.daemon();
  for (const output of outputs) {
    switch (output.kind) {
      case 'push':
        for (const name of references) await pushOne(client, name, context, isQuiet);
        break;
      case 'archive':
        await writeChunks(
          output.path,
          client.bytes(saveImages, { names: references.length === 0 ? [image] : references }),
          context,
        );
        break;
      case 'files':
        await writeChunks(output.path, client.bytes(exportImageFiles, { name: image }), context);
        break;
      case 'folder':
        await writeFolder(output.path, client.bytes(exportImageFiles, { name: image }), context);
        break;
    }
  }
}

async function writeFolder(
  folder: string,
  chunks: AsyncIterable<Uint8Array>,
  { cwd }: CliContext,
): Promise<void> {
  const problem = await unpackInto(absolutePath(folder, cwd), chunks).catch((error: unknown) => {
    if (error instanceof AppError || !(error instanceof Error)) throw error;
    return error.message;
  });
  if (problem === null) return;
  throw new AppError({
    code: 'CLI_FILE_UNWRITABLE',
    message: `the files can't be written to ${folder}: ${problem}`,
    hint: 'choose a directory that you can write to',
  });
}
