import { join } from 'node:path';
import { listProjects } from '../../api/projects.ts';
import { readRevision } from '../../api/revisions.ts';
import type { KnownCode } from '../../api/uploads.ts';
import { AppError } from '../../base/app-error.ts';
import { namesIn } from '../../os/compose-host.ts';
import { readSavedIfThere } from '../../os/files.ts';
import { pathExistsSync, statFileSync } from '../../os/sync-files.ts';
import { chooseFiles } from '../../spec/discover.ts';
import { normalizeName, writtenName } from '../../spec/project-name.ts';
import type { CliContext } from '../context.ts';
import { note } from '../remote/announce.ts';
import type { Target } from './application.ts';
import { orNull } from './or-null.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import { bytesFromBase64 } from '../../base/base64.ts';

export type ComposeFile = Readonly<Record<'path' | 'text', string>>;

/** Reads the compose files that the server would choose from a checkout. */
export async function composeFilesOf(
  { directory }: Target,
  { files, options }: KnownCode,
): Promise<ComposeFile[]> {
  const dir = join(directory, options?.dir ?? '.');
  const paths =
    files.length > 0
      ? files.map((one) => join(directory, one))
      : (chooseFiles(dir, namesIn(dir))?.files.slice(0, 1) ?? []);
  const present = paths.filter((path) => pathExistsSync(path) && statFileSync(path)?.isFile === true);
  return Promise.all(
    present.map(async (path) => ({ path, text: (await readSavedIfThere(path)) ?? '' })),
  );
}

/**
 * Warns of files whose `name:` differs from the link. It refuses them if the files that run lack that name, and either
 * it is that of another application, or an option has chosen these files in place of others. `known`: the remembered
 * options. Errors: CLI_OTHER_APPLICATION.
 */
export async function checkName(
  context: CliContext,
  target: Target,
  { code, known }: Readonly<Record<'code' | 'known', KnownCode>>,
): Promise<void> {
  if (target.nameSource !== 'link') return;
  const nameIn = (files: readonly ComposeFile[]): string => writtenName(files.map((one) => one.text));
  const written = nameIn(await composeFilesOf(target, code));
  const [name, project] = [normalizeName(written), target.name];
  if (name === '' || name === project) return;
  const running = await runningName(context, project);
  const usual = await composeFilesOf(target, known);
  const all = await (await context.daemon()).call(listProjects, {}).catch(orNull);
  const isOther =
    (usual.length > 0 && nameIn(usual) !== written) || all?.some((one) => one.name === name) === true;
  const message = `the compose files have \`name: ${written}\`, but this checkout is linked to ${project}`;
  if (
    !isOther ||
    running === null ||
    normalizeName(running) === name ||
    `${written}${running}`.includes('$')
  )
    return note(context, `warning: ${message}, so they are deployed as ${project}`);
  throw new AppError({
    code: 'CLI_OTHER_APPLICATION',
    message: `${message}; nothing was changed`,
    hint: `add -p ${name} to deploy them as an application of their own, or -p ${project} to replace ${project}`,
  });
}

/** The `name:` of the files that run; null if they are unknown. */
async function runningName(context: CliContext, project: string): Promise<string | null> {
  const found = await (await context.daemon()).call(readRevision, { project }).catch(orNull);
  const source = found?.revision?.source;
  const contents = source?.configFiles.map((path) => source.files[path] ?? null);
  if (contents === undefined || !contents.every((one) => one !== null)) return null;
  return writtenName(contents.map((one) => decodeSaved(bytesFromBase64(one))));
}
