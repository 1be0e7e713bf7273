import { basename, dirname } from 'node:path';
import type { Client } from '../../api/client.ts';
import { readRevision } from '../../api/revisions.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import { generate, type Generated } from '../../init/generate.ts';
import type { Folder } from '../../init/recipe.ts';
import { chooseFiles, overrideNames } from '../../spec/discover.ts';
import type { Reporting } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import { findProject } from '../read-project.ts';
import { textAt } from '../revisions/from-revision.ts';
import { sourceFolder } from '../source-folder.ts';

const generatedName = 'compose.generated.yaml';
const directoriesMax = 5_000;
/** A compose file in these is not meant for production. */
const otherPurposes =
  /^(?:\.(?!docker$|deploy$).*|node_modules|vendor|docs?|examples?|samples?|tests?|__tests__|e2e|fixtures|dev)$/;

/** `owner`: the application that has the settings of the repository. */
type Asking = { readonly owner: string; readonly client: Client<unknown> };

/**
 * Gives a checkout without a compose file at its top the only one of its subdirectories, or else a generated one.
 * Errors: CLI_NO_COMPOSE_FILE, CLI_FILE_UNREADABLE.
 */
export async function* withComposeFile(
  source: ProjectSource,
  { owner, client }: Asking,
): Reporting<ProjectSource> {
  if (findProject(source, source).input.files.length > 0) return source;
  const folder = sourceFolder(source.cwd);
  const { revision } = await client.call(readRevision, { project: source.projectName ?? owner });
  const { configFiles = [], checkoutDir, workingDir } = revision?.source ?? {};
  const running = revision && (configFiles[0] ?? '').replace(`${checkoutDir ?? workingDir}/`, '');
  const file = chooseFile(composeFilesIn(folder), { running, owner });
  if (file !== null) {
    yield { kind: 'note', text: `The commit has no compose file at its top, so ${file} is used` };
    return { ...source, file: [file] };
  }
  const { title, compose, notes, port } = generated(folder);
  const lines = [
    `The commit has no compose file. Found ${title}`,
    ...notes,
    'This file is used. To keep and change it, run flotilla init in the repository:',
    compose.trimEnd().replace(/^(?=.)/gm, '    '),
    ...(source.override
      ? []
      : [`To give it a domain: flotilla ingress add ${owner} DOMAIN${port ? '' : ' --port PORT'}`]),
  ];
  for (const text of lines) yield { kind: 'note', text };
  const texts = new Map([[`${source.cwd}/${generatedName}`, compose]]);
  return { ...source, file: [generatedName], fileAt: (path) => textAt(texts, path) };
}

/**
 * null: a file is to be generated. `running`: the file that the application runs from; null if it is not deployed.
 * A guess never replaces that file, because the push would remove the services that the guess lacks.
 */
export function chooseFile(
  found: readonly string[],
  { running, owner }: { readonly running: string | null; readonly owner: string },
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
          hint: `name the one to deploy: flotilla git update ${owner} --file ${shellWord(first)}`,
        }),
  });
}

/** Those nearest to the top come first. */
export function composeFilesIn(folder: Folder): string[] {
  const found: string[] = [];
  const dirs = ['.'];
  for (const dir of dirs) {
    const paths = folder.names(dir).map((name) => (dir === '.' ? name : `${dir}/${name}`));
    for (const path of paths) {
      const name = basename(path);
      if (/^(?:docker-)?compose\b.*\.ya?ml$/.test(name)) found.push(path);
      else if (dirs.length < directoriesMax && !otherPurposes.test(name) && mayBeSearched(path))
        dirs.push(path);
    }
  }
  return found.filter((one) => !overrideNames.includes(basename(one)));
}

/** The depth is limited, because a link can lead back to its parent. */
function mayBeSearched(path: string): boolean {
  return !/.\.\w+$/.test(basename(path)) && dirname(path).split('/').length <= 3;
}

function generated(folder: Folder): Generated {
  try {
    return generate(folder, { databases: [], isOneFile: true });
  } catch (error) {
    if (!isAppError(error, 'CLI_UNKNOWN_PROJECT')) throw error;
    throw new AppError({
      code: 'CLI_NO_COMPOSE_FILE',
      message: `the commit has no compose file, and none can be generated: ${error.message}`,
      hint: error.hint,
    });
  }
}
