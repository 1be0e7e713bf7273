import type { Client } from '../../api/client.ts';
import { copyFromContainer, listContainers } from '../../api/containers.ts';
import { isAppError, nullIfRefused } from '../../base/app-error.ts';
import { compileIgnore, isIgnored, readIgnoreFile } from '../../base/ignore.ts';
import { inputsOf } from '../../init/guess-inputs.ts';
import { assumedInputs, hasSameRules } from '../../init/kept-guesses.ts';
import { type Folder, folderBelow, type RecipeOptions } from '../../init/recipe.ts';
import type { GuessInputs, RunningFile } from '../../init/running-file.ts';
import { entriesOfTar } from '../../os/tar-entries.ts';
import { sourceBytesMax, sourceText } from '../source-folder.ts';

export type RunningApplication = {
  readonly project: string;
  readonly client: Client<unknown>;
  /** The keys of the options that a person has changed since the upgrade to 0.7.0. */
  readonly changedOptions: readonly string[];
};

const filesMax = 200;

/**
 * Recovers the inputs of the guesses in a file that has not recorded them. They are read from the sources in the
 * application's container, so that the first push after an upgrade can change a script. null: they are unknown.
 */
export async function formerInputs(
  running: RunningFile,
  application: RunningApplication,
  options: RecipeOptions,
): Promise<GuessInputs | null> {
  const folder = folderBelow(options.top, options.dir);
  if (hasSameRules(folder, running, options)) return assumedInputs(folder, running, options);
  const isChanged = (...keys: readonly string[]): boolean =>
    ['dir', ...keys].some((one) => application.changedOptions.includes(one));
  const found = await inputsInContainer(running, application, options).catch(nullIfRefused);
  // Django may migrate in its start command.
  const hasOtherStart = isChanged(
    'startCommand',
    ...(running.runtime === 'python' ? ['migrateCommand'] : []),
  );
  if (!hasOtherStart && !isChanged('port')) return found;
  const { start, port } = found ?? inputsOf(folder, running, options);
  return { start: hasOtherStart ? '' : start, port: isChanged('port') ? '' : port };
}

async function inputsInContainer(
  running: RunningFile,
  { project, client }: RunningApplication,
  options: RecipeOptions,
): Promise<GuessInputs | null> {
  if (running.sourceDir === null) return null;
  const containers = await client.call(listContainers, { project, all: true });
  const ofWeb = containers.filter((one) => one.serviceName === 'web');
  const container = ofWeb.find((one) => one.state === 'running') ?? ofWeb[0];
  if (container === undefined) return null;
  const checkout = folderBelow(options.top, options.dir);
  const ignore = compileIgnore(readIgnoreFile(checkout.text('.dockerignore') ?? ''));
  const texts = new Map<string, string | null>();
  // Each round fetches the files that the round before it has asked for.
  while (texts.size < filesMax) {
    const asked = new Set<string>();
    const text = (path: string): string | null => {
      if (ignore.ok && isIgnored(ignore.value, path)) return checkout.text(path);
      if (!texts.has(path)) asked.add(path);
      return texts.get(path) ?? null;
    };
    const folder: Folder = { names: checkout.names, text };
    const inputs = inputsOf(folder, running, {
      ...options,
      top: checkout === options.top ? folder : options.top,
    });
    if (asked.size === 0) return inputs;
    for (const path of [...asked].slice(0, filesMax))
      texts.set(
        path,
        await textInContainer(client, { name: container.id, path: `${running.sourceDir}/${path}` }),
      );
  }
  return null;
}

/** null: it is missing, too large, or no file. */
async function textInContainer(
  client: Client<unknown>,
  place: { readonly name: string; readonly path: string },
): Promise<string | null> {
  const pieces: Uint8Array[] = [];
  let sizeBytes = 0;
  try {
    for await (const piece of client.bytes(copyFromContainer, { ...place, as: 'file', follow: true })) {
      sizeBytes += piece.length;
      if (sizeBytes > sourceBytesMax) return null;
      pieces.push(piece);
    }
  } catch (error) {
    if (isAppError(error, 'ENGINE_PATH_MISSING')) return null;
    throw error;
  }
  const tar = Buffer.concat(pieces);
  const [entry] = entriesOfTar(tar);
  if (entry === undefined || entry.isFolder) return null;
  return sourceText(tar.subarray(entry.offset, entry.offset + entry.sizeBytes));
}
