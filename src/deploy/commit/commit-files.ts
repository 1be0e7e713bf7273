import { basename, relative } from 'node:path';
import type { Client } from '../../api/client.ts';
import { readRevision } from '../../api/revisions.ts';
import { AppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import { unrelatedFile } from '../../init/other-compose.ts';
import { type Folder, folderBelow, pathsIn } from '../../init/recipe.ts';
import { type AppOptions, optionCommand } from '../../model/app-options.ts';
import { generatedName } from '../../model/generated-keys.ts';
import { chooseFiles, overrideNames } from '../../spec/discover.ts';
import type { Reporting } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import { findProject } from '../read-project.ts';
import { sourceFolder } from '../source-folder.ts';
import { withGeneratedFile } from './generated-file.ts';
import { withOptionsFile } from './options-file.ts';

type Asking = {
  /** The application that has the settings of the repository. */
  readonly owner: string;
  readonly client: Client<unknown>;
  readonly options?: AppOptions | undefined;
  readonly isUpload?: boolean | undefined;
};

/**
 * Chooses the compose file of a checkout: that at its top, the only one of its subdirectories, or a generated one.
 * Errors: CLI_NO_COMPOSE_FILE, CLI_FILE_UNREADABLE.
 */
export async function* withComposeFile(source: ProjectSource, asking: Asking): Reporting<ProjectSource> {
  const { owner, client, options = {} } = asking;
  const { dir = '.' } = options;
  const given = { ...options, owner, suggest: (flags: string): string => optionCommand(asking, flags) };
  const atTop = findProject(source, source).input.files.map((one) => relative(source.cwd, one));
  const isNamed = (source.file ?? []).length > 0 || source.variables?.['COMPOSE_FILE'] !== undefined;
  if (isNamed) return yield* withOptionsFile(source, given);
  const top = sourceFolder(source.cwd);
  const { revision } = await client.call(readRevision, { project: source.projectName ?? owner });
  const { configFiles = [], checkoutDir, workingDir } = revision?.source ?? {};
  const running = revision && (configFiles[0] ?? '').replace(`${checkoutDir ?? workingDir}/`, '');
  const isAtTop = dir === '.' && atTop.length > 0;
  const found = isAtTop
    ? atTop
    : composeFilesIn(folderBelow(top, dir)).map((one) => (dir === '.' ? one : `${dir}/${one}`));
  const unrelated = found.map((one) => unrelatedFile(top, one, dir));
  const [first] = unrelated.every((one) => one !== null) ? unrelated : [];
  const toGenerate = `to deploy the project: ${given.suggest(`--dir ${shellWord(dir)}${first?.flags}`)}`;
  const toKeep = `to deploy that file: ${given.suggest(`--file ${shellWord(found[0] ?? '')}`)}`;
  if (first !== undefined) {
    const isAsked =
      options.dir !== undefined ||
      (running === null && first.isForLaptop && Object.keys(options).length > 0);
    // A file that runs is only replaced if it has nothing but databases.
    const mayReplace = first.isForLaptop || running === null || running === generatedName;
    if ((isAsked && mayReplace) || (running === generatedName && first.isForLaptop)) {
      yield { kind: 'note', text: `${first.message}, so it is left out; ${toKeep}` };
      return yield* withGeneratedFile(source, revision, given);
    }
    if (running === null && first.isForLaptop)
      throw new AppError({
        code: 'CLI_NO_COMPOSE_FILE',
        message: first.message,
        hint: `${toGenerate}; ${toKeep}`,
      });
    yield {
      kind: 'warning',
      message: `${first.message}; ${mayReplace ? `${toGenerate}; ` : ''}${toKeep}, which ends this warning`,
    };
  }
  if (isAtTop) return yield* withOptionsFile(source, given);
  // With --dir, only a file with a usual name in that very directory counts.
  const usual = chooseFiles(`/${dir}`, new Set(top.names(dir)))?.files.slice(0, 1) ?? [];
  const file = chooseFile(options.dir === undefined ? found : usual.map((one) => one.slice(1)), {
    ...asking,
    running,
  });
  if (file === null) return yield* withGeneratedFile(source, revision, given);
  yield {
    kind: 'note',
    text:
      dir === '.' ? `The commit has no compose file at its top, so ${file} is used` : `${file} is used`,
  };
  return yield* withOptionsFile({ ...source, file: [file] }, given);
}

/**
 * null: a file is to be generated. `running`: the file that the application runs from; null if it is not deployed.
 * A guess never replaces that file, because the push would remove the services that the guess lacks.
 */
export function chooseFile(
  found: readonly string[],
  { running, owner, isUpload }: Pick<Asking, 'owner' | 'isUpload'> & { readonly running: string | null },
): string | null {
  if (running !== null && found.includes(running)) return running;
  const isFree = running === null || running === generatedName;
  const [first, second] = found;
  if (isFree && first === undefined) return null;
  const isUsual = chooseFiles('/', new Set([basename(first ?? '')])) !== undefined;
  if (isFree && isUsual && second === undefined) return first ?? null;
  const message = 'the commit has no compose file at its top';
  throw new AppError({
    code: 'CLI_NO_COMPOSE_FILE',
    ...(first === undefined
      ? {
          message: `${message}, and a generated one would replace the services that ${owner} has`,
          hint: 'commit the compose file again, or write a new one with flotilla init',
        }
      : {
          message: `${message}, but it has ${found.slice(0, 5).join(', ')}`,
          hint: `name the one to deploy: ${optionCommand({ owner, isUpload }, `--file ${shellWord(first)}`)}${isFree ? '; to generate one instead, give --dir .' : ''}`,
        }),
  });
}

/** Those nearest to the top come first. */
export function composeFilesIn(folder: Folder): string[] {
  return pathsIn(folder).filter(
    (one) =>
      /^(?:docker-)?compose\b.*\.ya?ml$/.test(basename(one)) && !overrideNames.includes(basename(one)),
  );
}
