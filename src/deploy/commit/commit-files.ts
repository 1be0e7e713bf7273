import { basename } from 'node:path';
import type { Client } from '../../api/client.ts';
import { readRevision } from '../../api/revisions.ts';
import { overridePath } from '../../model/revisions/override.ts';
import { AppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import { newestEdition } from '../../init/editions.ts';
import { hasProject, isOfNeighbour, unrelatedFile } from '../../init/other-compose.ts';
import { type Folder, folderBelow, pathsIn } from '../../init/recipe.ts';
import { appOptionRows, type AppOptions, optionCommand } from '../../model/app-options.ts';
import { generatedFileOf, generatedName } from '../../model/generated-keys.ts';
import { chooseFiles, overrideNames } from '../../spec/discover.ts';
import { writtenServices } from '../../spec/print/add-to-file.ts';
import type { Reporting } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import {
  asksToGenerate,
  type ChosenFiles,
  type RunOptions,
  withGeneratedFile,
} from './generated-file.ts';
import { committedFiles, withOwnFile } from './own-file.ts';
import { withSettledOptions } from './settle-options.ts';

type Asking = {
  /** The application that has the settings of the repository. */
  readonly owner: string;
  readonly variablesOf?: RunOptions['variablesOf'];
  /** The files of the checkout. */
  readonly top: Folder;
  readonly client: Client<unknown>;
  readonly options?: AppOptions | undefined;
  readonly changedOptions?: readonly string[] | undefined;
  readonly fileBeforeDown?: string | undefined;
  readonly parentFile?: string | undefined;
  readonly isUpload?: boolean | undefined;
  readonly uploadedDir?: string | undefined;
};

/**
 * Chooses the compose file of a checkout: that at its top, the only one of its subdirectories, or a generated one.
 * Errors: CLI_NO_COMPOSE_FILE, CLI_FILE_UNREADABLE.
 */
export async function* withComposeFile(source: ProjectSource, asking: Asking): Reporting<ProjectSource> {
  const { source: chosen, workDir } = yield* chooseComposeFile(source, asking);
  return yield* withSettledOptions(chosen, { ...runOptionsOf(asking), client: asking.client, workDir });
}

function runOptionsOf(asking: Asking): RunOptions {
  const { owner, variablesOf = owner, top, options } = asking;
  return {
    ...options,
    owner,
    variablesOf,
    top,
    edition: newestEdition,
    suggest: (flags: string): string => optionCommand(asking, flags),
  };
}

/** Makes the choice of `withComposeFile`, but stores nothing. */
export function chooseComposeFile(source: ProjectSource, asking: Asking): Reporting<ChosenFiles> {
  const given = runOptionsOf(asking);
  const isNamed = (source.file ?? []).length > 0 || source.variables?.['COMPOSE_FILE'] !== undefined;
  return isNamed && !asksToGenerate(source)
    ? withOwnFile(source, given)
    : findFiles(source, asking, given);
}

async function* findFiles(
  source: ProjectSource,
  asking: Asking,
  given: RunOptions,
): Reporting<ChosenFiles> {
  const { dir = '.', top } = given;
  const { client, parentFile, changedOptions = [] } = asking;
  const project = source.projectName ?? asking.owner;
  const { revision } = await client.call(readRevision, { project });
  const { configFiles = [], checkoutDir, workingDir } = revision?.source ?? {};
  const ownFile = revision === null ? asking.fileBeforeDown : generatedFileOf(revision.source);
  const firstFile = (configFiles[0] ?? '').replace(`${checkoutDir ?? workingDir}/`, '');
  const running = ownFile === undefined ? revision && firstFile : generatedName;
  const generating = withGeneratedFile(
    source,
    { project, client, changedOptions, parentFile, ownFile },
    given,
  );
  if (asksToGenerate(source)) {
    if (running !== null && running !== generatedName)
      yield {
        kind: 'warning',
        message:
          `a generated file replaces ${running} from now on, and any volume that it lacks stays on the server; ` +
          `to return to it: ${given.suggest(`--file ${shellWord(running)}`)}`,
      };
    return yield* generating;
  }
  const atTop = dir === '.' ? committedFiles(source) : [];
  refuseOtherPart(asking, given, { running, hasFileAtTop: atTop.length > 0 });
  const isGenerated = running === generatedName || asking.parentFile !== undefined;
  const isBuiltByOverride = writtenServices(source.override ?? '').some((one) => 'build' in one);
  if (atTop.length > 0 && isBuiltByOverride && !isGenerated) return yield* withOwnFile(source, given);
  const found =
    atTop.length > 0
      ? atTop
      : composeFilesIn(folderBelow(top, dir)).map((one) => (dir === '.' ? one : `${dir}/${one}`));
  if (
    yield* areLeftOut(
      top,
      { found, running: running ?? (asking.parentFile === undefined ? null : generatedName) },
      given,
    )
  )
    return yield* generating;
  if (atTop.length > 0) return yield* withOwnFile(source, given);
  const [first] = found;
  if (isGenerated && given.dir === undefined && first && found.every((one) => isOfNeighbour(top, one))) {
    const toDeploy = given.suggest(`--file ${shellWord(first)}`);
    const message = `${first} does not build this application, so it is left out; to deploy that file: ${toDeploy}`;
    yield { kind: 'warning', message };
    return yield* generating;
  }
  // With --dir, only a file with a usual name in that very directory counts.
  const usual = chooseFiles(`/${dir}`, new Set(top.names(dir)))?.files.slice(0, 1) ?? [];
  // After a `deploy` in a subdirectory, a push has the same file under a longer path.
  const pushed = `${asking.uploadedDir ?? ''}${running}`;
  const isSameFile =
    found.includes(pushed) && configFiles.filter((one) => one !== overridePath).length === 1;
  const file = chooseFile(given.dir === undefined ? found : usual.map((one) => one.slice(1)), {
    ...asking,
    running: isSameFile ? pushed : running,
  });
  if (file === null) return yield* generating;
  yield {
    kind: 'note',
    text: `${dir === '.' ? 'The project has no compose file at its top, so ' : ''}${file} is used`,
  };
  return yield* withOwnFile({ ...source, file: [file] }, given);
}

/** Refuses a push that would replace an application from a subdirectory with the one at the repository's top. */
function refuseOtherPart(
  { uploadedDir = '', owner }: Asking,
  { dir, top, suggest }: RunOptions,
  { running, hasFileAtTop }: { readonly running: string | null; readonly hasFileAtTop: boolean },
): void {
  const part = uploadedDir.slice(0, -1);
  if (dir !== undefined || running === null || part === '') return;
  const isGenerated = running === generatedName;
  const isStillThere = isGenerated
    ? top.names(part).length > 0
    : top.text(uploadedDir + running) !== null;
  if (!isStillThere || !(hasFileAtTop || hasProject(top))) return;
  const flag = isGenerated ? `--dir ${shellWord(part)}` : `--file ${shellWord(uploadedDir + running)}`;
  throw new AppError({
    code: 'CLI_OTHER_APPLICATION',
    message: `${owner} was deployed from ${part}, but this push would deploy the top of the repository`,
    hint: `to keep that application: ${suggest(flag)}; to replace it: ${suggest('--dir .')}`,
  });
}

/** Decides about compose files that don't build the project: they are left out, refused, or used with a warning. */
async function* areLeftOut(
  top: Folder,
  { found, running }: { readonly found: readonly string[]; readonly running: string | null },
  given: RunOptions,
): Reporting<boolean> {
  const { dir, suggest } = given;
  const [first, ...others] = found.map((one) => unrelatedFile(top, one, dir));
  if (first == null || others.includes(null)) return false;
  const { message, isForLaptop, flags } = first;
  const toGenerate = `to deploy the project: ${suggest(`--dir ${shellWord(dir ?? '.')}${flags}`)}`;
  const toKeep = `to deploy that file: ${suggest(`--file ${shellWord(found[0] ?? '')}`)}`;
  // A file that runs is only replaced if it has nothing but databases.
  const mayReplace = isForLaptop || running === null || running === generatedName;
  const hasOptions = appOptionRows.some(({ key }) => given[key] !== undefined);
  const isImplied = isForLaptop && (running === generatedName || (running === null && hasOptions));
  if (isImplied || (dir !== undefined && mayReplace)) {
    // The override file of a generated application may name services that this file lacks.
    yield {
      kind: 'note',
      text: `${message}, so it is left out${running === generatedName ? '' : `; ${toKeep}`}`,
    };
    return true;
  }
  if (running === null && isForLaptop)
    throw new AppError({ code: 'CLI_NO_COMPOSE_FILE', message, hint: `${toGenerate}; ${toKeep}` });
  yield {
    kind: 'warning',
    message: `${message}; ${mayReplace ? `${toGenerate}; ` : ''}${toKeep}, which ends this warning`,
  };
  return false;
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
  // The first of several may be another application's, which would replace the one that runs.
  const suggested = isFree || second === undefined ? shellWord(first ?? '') : 'FILE';
  throw new AppError({
    code: 'CLI_NO_COMPOSE_FILE',
    ...(first === undefined
      ? {
          message: `the project has no compose file, but ${owner} runs from ${running}`,
          hint: `pull or commit that file again, or generate one: ${optionCommand({ owner, isUpload }, '--file none')}`,
        }
      : {
          message: `the project has no compose file at its top, but it has ${found.slice(0, 5).join(', ')}`,
          hint:
            `name the one to deploy: ${optionCommand({ owner, isUpload }, `--file ${suggested}`)}` +
            (isFree ? '; to generate one instead, give --dir .' : ''),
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
