import { join, relative } from 'node:path';
import { addPermits } from '../../../api/permits.ts';
import { changeVariables } from '../../../api/revisions.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { firstOf } from '../../../base/units.ts';
import { permitCommand } from '../../../model/confine/permits.ts';
import { anyVariable, type GitRun } from '../../../model/git.ts';
import { pathExistsSync } from '../../../os/sync-files.ts';
import type { Checkout } from '../../application/application.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';
import { confirm } from '../../prompt.ts';
import { readDotenvFiles } from '../env/dotenv-files.ts';
import { type Pairs, reportReplaced } from '../env/replaced-values.ts';

type Outcome = { readonly isSupplied: boolean; readonly hint?: string };

/** Gives an application the permits or the variables that its run has lacked, if the user agrees. */
export async function supplyMissing(
  context: CliContext,
  { name: project, directory }: Checkout,
  {
    run: { permits = [], variables = [] },
    isGranted,
  }: { readonly run: GitRun; readonly isGranted: boolean },
): Promise<Outcome> {
  if (permits.length > 0) {
    const list = plainLine(permits.join(', '));
    if (!isGranted && !(await agrees(context, `Let everybody who deploys ${project} use ${list}?`)))
      return {
        isSupplied: false,
        hint: `as an admin, add --grant; or ask an admin to run: ${permitCommand(project, permits)}`,
      };
    await (await context.daemon()).call(addPermits, { project, permits });
    await context.out.write(`Permitted: ${list}\n`);
    return { isSupplied: true };
  }
  const path = relative(context.cwd, join(directory, '.env'));
  if (variables.length === 0 || !pathExistsSync(join(directory, '.env'))) return { isSupplied: false };
  const found = Object.entries(readDotenvFiles([path], context)).filter(
    ([name]) => variables.includes(name) || variables.includes(anyVariable),
  );
  if (found.length === 0) return { isSupplied: false };
  if (!(await agrees(context, `Store ${namesOf(found)} from ${path} on the server?`)))
    return {
      isSupplied: false,
      hint:
        `${path} has ${namesOf(found)}; to store those of its variables that the server lacks: ` +
        `flotilla env set -p ${project} --keep-existing --env-file ${shellWord(path)}`,
    };
  await store(context, project, await reportReplaced(context, { project, keepsExisting: true }, found));
  return { isSupplied: true };
}

export async function storeEnvFiles(
  context: CliContext,
  project: string,
  paths: readonly string[],
): Promise<void> {
  const variables = readDotenvFiles(paths, context);
  const named = variables['COMPOSE_PROJECT_NAME'] || project;
  if (named !== project && context.application?.isGiven !== true)
    await context.err.write(
      `warning: --env-file has COMPOSE_PROJECT_NAME=${plainLine(named)}, ` +
        `but this command stores the file's values in ${project}, and deploys it; ` +
        'to choose another application, use -p\n',
    );
  const all = Object.entries(variables);
  await store(context, project, await reportReplaced(context, { project, keepsExisting: false }, all));
}

async function store(context: CliContext, project: string, pairs: Pairs): Promise<void> {
  const variables = Object.fromEntries(pairs.map(([name, value]) => [name, { value }]));
  await (await context.daemon()).call(changeVariables, { project, body: { variables } });
  await context.out.write(`Stored variables: ${namesOf(pairs) || 'none'}\n`);
}

function namesOf(pairs: Pairs): string {
  return plainLine(
    firstOf(
      pairs.map(([name]) => name),
      20,
    ),
  );
}

/** Asks a user at a terminal for consent. Without a terminal, the answer is no. */
async function agrees(context: CliContext, question: string): Promise<boolean> {
  return context.stdin.isTTY && context.err.isTty && (await confirm(context, `${question} [y/N] `));
}
