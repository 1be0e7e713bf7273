import { basename, join } from 'node:path';
import { AppError, messageOf } from '../../base/app-error.ts';
import { sourceFolder } from '../../deploy/source-folder.ts';
import { generate, type Generated } from '../../init/generate.ts';
import { hostPortOf, type NewFile, newFiles } from '../../init/new-files.ts';
import { type Folder, portIn } from '../../init/recipe.ts';
import { type DatabaseKind, databaseKinds } from '../../model/revisions/override.ts';
import { isCommitted } from '../../os/programs/git-files.ts';
import { realRandom } from '../../os/real-random.ts';
import { appendTextSync } from '../../os/sync-files.ts';
import { chooseFiles } from '../../spec/discover.ts';
import { normalizeName } from '../../spec/project-name.ts';
import { text, textList, usage, wordOf } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition } from '../define-command.ts';
import { prompt } from '../prompt.ts';

export const initCommand: Definition = defineCommand(
  'init',
  async ({ options }, context) => {
    const { cwd } = context;
    const databases = databasesOf(options['with']);
    const port = portOf(text(options['port']));
    const folder = sourceFolder(cwd);
    const name = normalizeName(basename(cwd)) || 'APP';
    refuseComposeFile(folder, { name, databases });
    let generated = generate(folder, { databases, port });
    if (generated.port === null && context.stdin.isTTY)
      generated = generate(folder, { databases, port: await askForPort(context) });
    if (port !== undefined && generated.port !== port)
      throw usage(`--port is for servers, and this is ${generated.title}`, 'leave it out');
    const isDotenvCommitted = folder.text('.env') !== null && (await isCommitted(cwd, '.env'));
    const { files, warnings } = newFiles(folder, generated, { random: realRandom, isDotenvCommitted });
    await context.out.write(`Found ${generated.title}\n`);
    const present = folder.names('.');
    for (const file of files) {
      write(cwd, file);
      await context.out.write(
        `${present.includes(file.path) ? 'Added lines to' : 'Created'} ${file.path}\n`,
      );
    }
    for (const warning of warnings) await context.err.write(`warning: ${warning}\n`);
    const isPublished = files.some((one) => one.path === 'compose.override.yaml');
    await context.out.write(nextSteps(generated, { name, isPublished }));
  },
  (command) =>
    command
      .description('Write a compose file and a Dockerfile for the project in this directory')
      .option(
        '--with <database>',
        `Add a database: ${databaseKinds.join(', ')}`,
        (value: string, earlier: unknown) => [...textList(earlier), ...value.split(',')],
      )
      .option(
        '--port <port>',
        'The port that the server listens on (default: the one that the files name)',
      ),
);

function databasesOf(given: unknown): DatabaseKind[] {
  const kinds = new Set(textList(given).flatMap((one) => wordOf('--with', one, databaseKinds) ?? []));
  if (kinds.has('postgres') && kinds.has('mariadb'))
    throw usage('postgres and mariadb would both set DATABASE_URL', 'choose one of them');
  return [...kinds];
}

function portOf(given: string | null): number | undefined {
  if (given === null) return undefined;
  const port = portIn(given);
  if (port === null) throw usage(`a port is a number from 1 to 65535, not "${given}"`);
  return port;
}

async function askForPort(context: CliContext): Promise<number | undefined> {
  const question =
    'The Dockerfile has no EXPOSE. Which port does the server listen on? (Enter for none) ';
  return portOf((await prompt(context, question, { isHidden: false })).trim() || null);
}

function refuseComposeFile(
  folder: Folder,
  { name, databases }: { readonly name: string; readonly databases: readonly DatabaseKind[] },
): void {
  const [file] = chooseFiles('/', new Set(folder.names('.')))?.files ?? [];
  if (file === undefined) return;
  throw new AppError({
    code: 'CLI_HAS_COMPOSE_FILE',
    message: `${basename(file)} exists, so nothing was written`,
    hint:
      databases[0] === undefined
        ? 'to run it: flotilla compose up -d; to start afresh, move it away'
        : `deploy it, and then add the database: flotilla database add ${name} ${databases[0]}`,
  });
}

function write(dir: string, { path, text: content, isSecret }: NewFile): void {
  try {
    appendTextSync(join(dir, path), content, isSecret === true ? 0o600 : 0o666);
  } catch (error) {
    throw new AppError({
      code: 'CLI_FILE_UNWRITABLE',
      message: `${path} can't be written: ${messageOf(error)}`,
    });
  }
}

function nextSteps(
  { notes, port }: Generated,
  { name, isPublished }: { readonly name: string; readonly isPublished: boolean },
): string {
  const address = port !== null && isPublished ? `, and open http://localhost:${hostPortOf(port)}` : '';
  const unknown = port === null ? ['The Dockerfile has no EXPOSE, so no port is published.'] : [];
  return [
    ...notes,
    ...unknown,
    '',
    `To try it here, run flotilla compose up -d${address}`,
    'To deploy it, commit and push these files. Then, on the server:',
    `  flotilla git add ${name} URL`,
    `  flotilla ingress add ${name} DOMAIN --service web --port ${port ?? 'PORT'}`,
    '',
  ].join('\n');
}
