import { type Command, Option } from 'commander';
import { changeVariables, listVariables, readRevision } from '../../../api/revisions.ts';
import { AppError } from '../../../base/app-error.ts';
import { hideSecrets } from '../../../base/hide-secrets.ts';
import {
  effectTexts,
  valuesOf,
  type Variable,
  type Variables,
  type VariableSet,
  variableSets,
} from '../../../model/revisions/variables.ts';
import { formatFlag, textList, usage } from '../../compose/options.ts';
import { type CliContext, exportedValue } from '../../context.ts';
import type { Definition, Parsed } from '../../define-command.ts';
import { defineGroup } from '../../define-group.ts';
import { collectText } from '../../filters.ts';
import { listText } from '../../print/rows.ts';
import { readDotenvFiles } from './dotenv-files.ts';
import { defineAppCommand, isAppName } from '../../application/app-command.ts';
import { listProjects } from '../../../api/projects.ts';
import { nearestWord } from '../../../base/nearest.ts';
import { forShell } from '../../application/hints.ts';
import { awaitRuns } from '../../application/await-runs.ts';
import { formerVariables, reportReplaced } from './replaced-values.ts';

function declare(command: Command, about: string): Command {
  return command
    .description(about)
    .argument('[app]')
    .addOption(new Option('--for <set>', 'Whose variables').choices(variableSets).default('production'));
}

/**
 * Whether the first argument is an application. A key in lower case without a value looks like one, so it needs `-p`.
 */
function isNamed({ args: [first] }: Parsed): boolean {
  return first === '' || isAppName(first);
}

const set = defineAppCommand('env set', runSet, {
  isNamed,
  declare: (command) =>
    declare(command, 'Set variables of an application, for its next deployment')
      .argument('[key=value...]', 'A key alone takes its value from your shell')
      .option('--env-file <file>', 'Read variables from a file with the syntax of .env', collectText)
      .option('--keep-existing', 'Only add the variables that have no stored value yet')
      .option(
        '--from-revision <number>',
        'Give these keys the stored values that they had in that revision',
      )
      .option('--secret', 'Hide the values in `env ls` and in the logs of deployments')
      .option('--public', 'Let an image have these values as build arguments, whatever their names')
      .option('--inherit', "For tests and previews: give these keys production's values"),
});

const ls = defineAppCommand('env ls', runLs, {
  declare: (command) => declare(command, 'List the variables of an application').option(...formatFlag),
});

const rm = defineAppCommand('env rm', runRm, {
  isNamed,
  declare: (command) => declare(command, 'Remove variables of an application').argument('<key...>'),
});

const apply = defineAppCommand('env apply', runApply, {
  declare: (command) =>
    command
      .description('Deploy the running revision with the stored variables, and undo that if it fails')
      .argument('[app]'),
});

export const envCommand: Definition = defineGroup({
  name: 'env',
  about: 'Manage the variables of applications',
  commands: {
    apply: async () => apply,
    ls: async () => ls,
    rm: async () => rm,
    set: async () => set,
  },
  aliases: { list: 'ls', remove: 'rm' },
});

async function runSet(parsed: Parsed, context: CliContext): Promise<void> {
  const { args, options } = parsed;
  const isInherited = options['inherit'] === true;
  const files = textList(options['envFile']);
  if (isInherited && (files.length > 0 || args.some((one) => one.includes('='))))
    throw usage('--inherit takes keys without values');
  const place = placeOf(parsed);
  const isSecret = typeof options['secret'] === 'boolean' ? options['secret'] : undefined;
  const isPublic = options['public'] === true ? true : undefined;
  if (typeof options['fromRevision'] === 'string') {
    if (
      isInherited ||
      options['keepExisting'] === true ||
      files.length > 0 ||
      args.length < 2 ||
      args.some((one) => one.includes('='))
    )
      throw usage('--from-revision takes keys without values, and no other source of values');
    const wanted = {
      ...place,
      revision: options['fromRevision'],
      names: args.slice(1),
      isSecret,
      isPublic,
    };
    return change(parsed, context, await formerVariables(context, wanted));
  }
  const typed = args.slice(1).map((pair) => {
    const cut = pair.indexOf('=');
    const value = isInherited ? '' : cut < 0 ? exportedValue(context.env, pair) : pair.slice(cut + 1);
    // NOTE: it may be half of a password.
    if (value === undefined) throw usage('each variable is KEY=VALUE, or a KEY that your shell exports');
    return [cut < 0 ? pair : pair.slice(0, cut), value] as const;
  });
  const all = [...Object.entries(readDotenvFiles(files, context)), ...typed];
  if (all.length === 0)
    throw usage('there is nothing to set: give KEY=VALUE, or --env-file with variables');
  const keepsExisting = options['keepExisting'] === true;
  const wanted =
    files.length > 0 || keepsExisting
      ? await reportReplaced(context, { ...place, keepsExisting }, all)
      : all;
  return change(
    parsed,
    context,
    Object.fromEntries(
      wanted.map(([name, value]) => [name, { value, isSecret, isPublic, isInherited }]),
    ),
  );
}

function runRm(parsed: Parsed, context: CliContext): Promise<void> {
  return change(parsed, context, Object.fromEntries(parsed.args.slice(1).map((name) => [name, null])));
}

async function change(
  parsed: Parsed,
  context: CliContext,
  variables: Readonly<Record<string, Variable | null>>,
): Promise<void> {
  const place = placeOf(parsed);
  const client = await context.daemon();
  const [applications] = await Promise.all([
    client.call(listProjects, {}),
    client.call(changeVariables, { ...place, body: { variables } }),
  ]);
  await context.out.write(
    Object.keys(variables)
      .map((name) => `${name}\n`)
      .join(''),
  );
  const next = {
    production: `The next deployment of ${place.project} applies this change.`,
    tests: `The next test of ${place.project} gets this change.`,
    previews:
      'The next run of each preview applies this change. To start one: flotilla git sync PREVIEW',
  };
  const names = applications.map((one) => one.name);
  if (!names.includes(place.project)) {
    const nearest = nearestWord(place.project, names);
    const fact = `${place.project} is not deployed yet`;
    await context.err.write(nearest ? `warning: ${fact}; did you mean ${nearest}?\n` : `${fact}.\n`);
  }
  await context.err.write(forShell(context, `${next[place.set]}\n`));
}

/** Neither the files of the current directory nor the shell's variables have a part in it. */
async function runApply({ args: [project = ''] }: Parsed, context: CliContext): Promise<void> {
  const { revision } = await (await context.daemon()).call(readRevision, { project });
  if (revision === null)
    throw new AppError({
      code: 'CLUSTER_PROJECT_NOT_FOUND',
      message: `${project} is not deployed`,
      hint: 'its first deployment uses the stored variables',
    });
  await awaitRuns(context, project);
  context.messages.projectDir = revision.source?.workingDir;
  const { up } = await import('../../compose/up.ts');
  const list = async (): Promise<Variables> => (await context.daemon()).call(listVariables, { project });
  const before = await list();
  await up(context, { projectName: project, isOfRevision: true }, [], { atomic: true });
  for (const [name, { notInEffect }] of Object.entries(await list()))
    if (notInEffect === 'overridden' && before[name]?.notInEffect !== notInEffect)
      await context.err.write(
        `warning: no container has the new value of ${name}, which is ${effectTexts.overridden}\n`,
      );
}

async function runLs(parsed: Parsed, context: CliContext): Promise<void> {
  const all = await (await context.daemon()).call(listVariables, placeOf(parsed));
  const columns = { Name: 'NAME', Value: 'VALUE', Note: 'NOTE' };
  // Scripts and `--format` get the values.
  const isOnScreen = context.out.isTty && parsed.options['format'] === 'table';
  const values = isOnScreen ? hideSecrets(valuesOf(all)) : valuesOf(all);
  const rows = Object.entries(all)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { isSecret, isPublic, isInherited, notInEffect }]) => ({
      Name: name,
      Value: isSecret === true ? '***' : (values[name] ?? ''),
      Note: [
        isSecret && 'secret',
        isPublic && 'public',
        isInherited && 'inherited',
        notInEffect && effectTexts[notInEffect],
      ]
        .filter(Boolean)
        .join(', '),
    }));
  await context.out.write(listText(parsed.options, { columns, rows }));
}

function placeOf({ args: [project = ''], options }: Parsed): {
  readonly project: string;
  readonly set: VariableSet;
} {
  return { project, set: variableSets.find((one) => one === options['for']) ?? 'production' };
}
