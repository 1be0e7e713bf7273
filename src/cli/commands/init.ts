import { basename, join, relative } from 'node:path';
import { AppError, messageOf } from '../../base/app-error.ts';
import { sourceFolder } from '../../deploy/source-folder.ts';
import { generate, type Generated } from '../../init/generate.ts';
import { hostPortOf, type NewFile, newFiles } from '../../init/new-files.ts';
import { asGenerated, lossWarnings } from '../../init/handed-file.ts';
import { type Folder, portIn } from '../../init/recipe.ts';
import { unrelatedFile } from '../../init/other-compose.ts';
import { type AppOptions, mergedAppOptions, wantedDatabases } from '../../model/app-options.ts';
import { isCommitted } from '../../os/programs/git-files.ts';
import { realRandom } from '../../os/real-random.ts';
import { appendTextSync } from '../../os/sync-files.ts';
import { chooseFiles } from '../../spec/discover.ts';
import { normalizeName } from '../../spec/project-name.ts';
import { appOptionsOf, declareAppOptions } from '../app-options.ts';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition } from '../define-command.ts';
import { prompt } from '../prompt.ts';
import { linkedApplication } from './init-linked.ts';

export const initCommand: Definition = defineCommand(
  'init',
  async ({ options }, context) => {
    const typed = appOptionsOf({ options });
    const linked = await linkedApplication(context, typed);
    const cwd = linked?.directory ?? context.cwd;
    const given = { ...mergedAppOptions(linked?.options ?? {}, typed ?? {}), suggest };
    const folder = sourceFolder(cwd);
    const name = linked?.name ?? (normalizeName(basename(cwd)) || 'APP');
    refuseComposeFile(folder, name, given);
    const running = linked?.file ?? null;
    const isKept = running !== null && typed === undefined;
    let generated = isKept ? asGenerated(running, name) : generate(folder, given);
    if (generated.port === null && context.stdin.isTTY && !isKept)
      generated = generate(folder, { ...given, port: await askForPort(context) });
    if (generated.dockerfile !== null && folder.names(generated.context).includes('Dockerfile'))
      throw usage(
        'the workspace has a Dockerfile at its top, so nothing was written',
        'leave out --dir, or move that file away',
      );
    const isDotenvCommitted = folder.text('.env') !== null && (await isCommitted(cwd, '.env'));
    const { files, warnings } = newFiles(folder, generated, {
      random: realRandom,
      isDotenvCommitted,
      isKept,
    });
    const losses = running === null ? [] : lossWarnings(running, generated.compose, name);
    await context.out.write(`Found ${generated.title}\n`);
    const present = files.map((one) => one.path).filter((path) => folder.text(path) !== null);
    for (const file of files) {
      write(cwd, file);
      const verb = present.includes(file.path) ? 'Added lines to' : 'Created';
      await context.out.write(`${verb} ${relative(context.cwd, join(cwd, file.path))}\n`);
    }
    for (const warning of [...warnings, ...generated.warnings, ...losses])
      await context.err.write(`warning: ${warning}\n`);
    const made = files.flatMap(({ path }) => (/(?:Dockerfile|\.yaml)$/.test(path) ? path : []));
    if (generated.warnings.length + losses.length > 0)
      await context.err.write(`Before you run init with other options, remove ${made.join(', ')}\n`);
    const isPublished = files.some((one) => one.path === 'compose.override.yaml');
    const toName =
      linked?.needsFileFlag === true ? relative(context.cwd, join(cwd, 'compose.yaml')) : null;
    const deploy = `flotilla deploy${toName === null ? '' : ` --file ${toName}`}`;
    // The file that runs lacks its databases and its domains, which are on the server.
    const steps = isKept
      ? ['', `To deploy it: ${deploy}`]
      : nextSteps(generated, { name, isPublished, deploy });
    await context.out.write([...generated.notes, ...steps, ''].join('\n'));
  },
  (command) =>
    declareAppOptions(command).description(
      'Write a compose file and a Dockerfile for the project in this directory',
    ),
);

function suggest(flags: string): string {
  return `flotilla init ${flags}`;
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

function refuseComposeFile(folder: Folder, name: string, options: AppOptions): void {
  const [file] = chooseFiles('/', new Set(folder.names('.')))?.files ?? [];
  if (file === undefined) return;
  const unrelated = unrelatedFile(folder, basename(file), options.dir);
  if (unrelated !== null)
    throw new AppError({
      code: 'CLI_HAS_COMPOSE_FILE',
      message: `${unrelated.message}; nothing was written`,
      hint: `to generate a file that does: mv ${basename(file)} compose.dev.yaml && flotilla init${unrelated.flags}`,
    });
  const databases = wantedDatabases(options).map((one) => one.kind);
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
  { port }: Generated,
  {
    name,
    isPublished,
    deploy,
  }: { readonly name: string; readonly isPublished: boolean; readonly deploy: string },
): string[] {
  const address = port !== null && isPublished ? `, and open http://localhost:${hostPortOf(port)}` : '';
  const unknown = port === null ? ['The Dockerfile has no EXPOSE, so no port is published.'] : [];
  return [
    ...unknown,
    '',
    `To try it here, run flotilla compose up -d${address}`,
    'To deploy it, and to give it a domain:',
    `  ${deploy}`,
    `  flotilla domain add DOMAIN${port === null ? ' --port PORT' : ''}`,
    `To deploy each push, commit these files, and run: flotilla git add ${name} URL`,
  ];
}
