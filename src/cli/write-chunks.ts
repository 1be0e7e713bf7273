import { AppError, messageOf } from '../base/app-error.ts';
import { writeBytes } from '../os/byte-files.ts';
import { statFileSync } from '../os/sync-files.ts';
import { absolutePath } from '../base/absolute-path.ts';
import { text, usage } from './compose/options.ts';
import type { CliContext } from './context.ts';

/** Where `--output` sends an archive: `-` is the standard output. Errors: CLI_USAGE if that is a terminal. */
export function archiveOutput(
  options: Readonly<Record<string, unknown>>,
  { out }: Pick<CliContext, 'out'>,
): string {
  const file = text(options['output']);
  if (file === null && out.isTty)
    throw usage('refusing to write an archive to a terminal: use -o FILE, or redirect the output');
  return file ?? '-';
}

/** Writes a response to a file, or to the standard output for `-`. Errors: CLI_FILE_UNWRITABLE. */
export async function writeChunks(
  file: string,
  chunks: AsyncIterable<Uint8Array>,
  { cwd, out }: CliContext,
): Promise<void> {
  if (file === '-') {
    for await (const chunk of chunks) await out.write(chunk);
    return;
  }
  const path = absolutePath(file, cwd);
  const facts = statFileSync(path);
  if (facts?.isDirectory === true)
    throw new AppError({ code: 'CLI_FILE_UNWRITABLE', message: `${file} is a directory` });
  try {
    await writeBytes(path, chunks, facts === null || facts.isFile);
  } catch (error) {
    if (error instanceof AppError || !(error instanceof Error)) throw error;
    throw new AppError({
      code: 'CLI_FILE_UNWRITABLE',
      message: `${file} can't be written: ${error.message}`,
      cause: error,
    });
  }
}

/** Writes a text to the file that a flag names. Errors: CLI_FILE_UNWRITABLE. */
export async function writeOutputFile(path: string, text: string): Promise<void> {
  const { writeFileDurable } = await import('../os/files.ts');
  try {
    await writeFileDurable(path, text, 0o644);
  } catch (error) {
    throw new AppError({
      code: 'CLI_FILE_UNWRITABLE',
      message: `${path} can't be written: ${messageOf(error)}`,
      hint: 'choose a file in an existing directory that you can write to',
    });
  }
}
