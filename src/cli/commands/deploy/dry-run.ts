import { relative } from 'node:path';
import { generatedName } from '../../../model/generated-keys.ts';
import { isDeepStrictEqual } from 'node:util';
import { readRevision } from '../../../api/revisions.ts';
import { deploySource, readSource, type SourceRequest } from '../../../api/sources.ts';
import { isAppError } from '../../../base/app-error.ts';
import { bytesSize, counted } from '../../../base/units.ts';
import { changeLines, diagnosticText, linesOf, withoutDir } from '../../../deploy/commit/log-lines.ts';
import { totalBytesOf } from '../../../model/uploads.ts';
import type { Target } from '../../application/application.ts';
import type { CliContext } from '../../context.ts';
import { planText } from '../../print/plan.ts';
import { readDotenvFiles } from '../env/dotenv-files.ts';
import { type DryLoaded, type DryOrder, loadAsRun } from './dry-load.ts';
import { runLinePrinter } from './run-lines.ts';

const sourceTexts = {
  option: 'from the command line',
  variable: 'from a variable',
  link: 'from the link',
  directory: 'from the directory',
  default: 'the current context',
};

/** Shows what `deploy` would send and change. It only asks the server. */
export async function printDryRun(
  context: CliContext,
  target: Target,
  given: Pick<DryOrder, 'upload' | 'code' | 'inputs'> & { readonly envFiles: readonly string[] },
): Promise<void> {
  const { name, nameSource, server, directory } = target;
  const client = await context.daemon();
  const { revision } = await client.call(readRevision, { project: name });
  const variables = readDotenvFiles(given.envFiles, context);
  const order = { ...given, variables, running: revision?.source ?? undefined };
  const entries = order.upload.groups.flatMap((one) => one.entries);
  const lines = [
    `Server:      ${server.name ?? 'this machine'} (${sourceTexts[server.source]})`,
    `Application: ${name} (${sourceTexts[nameSource]})`,
    `Directory:   ${directory}`,
    ...Object.keys(variables).map((one) => `Would store the variable ${one}`),
    ...Object.keys(order.inputs?.variables ?? {}).map(
      (one) => `Would give this version the variable ${one}`,
    ),
    `Would send ${counted(entries.length, 'file')} (${bytesSize(totalBytesOf(entries))}), ` +
      `except those that the server has:`,
    ...entries.map((one) => `  ${one.name}`).sort(),
  ];
  const loading = loadAsRun(client, target, order);
  let step = await loading.next();
  for (; step.done !== true; step = await loading.next())
    lines.push(...linesOf(step.value).map((line) => withoutDir(line, directory)));
  const planned = await planLines(context, target, { ...order, ...step.value });
  lines.push(...planned.filter((line) => !lines.includes(line)));
  const print = runLinePrinter(context);
  for (const line of lines.flatMap((one) => one.split('\n'))) await print(line);
  await print('This was a dry run, so nothing was stored.');
}

/** Has the server plan the checkout's compose files in place of those that run. */
async function planLines(
  context: CliContext,
  { name: project, directory }: Target,
  order: DryOrder & DryLoaded,
): Promise<string[]> {
  const client = await context.daemon();
  const running = await client.call(readSource, { project });
  if (running.revision === 0)
    return [`${project} is not deployed, so all of its services would be new.`];
  const names = order.files.map((one) => relative(directory, one.path)).join(', ');
  if (order.files.length !== running.files.length)
    return [`There is no plan, because ${project} runs from other compose files than ${names}.`];
  const files = running.files.map(({ path }, index) => ({ path, text: order.files[index]?.text ?? '' }));
  const body = { files, mode: 'plan', ...choicesOf(order) } as const;
  const findings = new Set<string>();
  let plan = '';
  try {
    for await (const event of client.events(deploySource, { project, body }))
      if (event.kind === 'plan')
        plan = planText(event.plan, '--dry-run', 'The compose settings stay the same.');
      else
        for (const line of event.kind === 'change'
          ? changeLines(event.event)
          : event.diagnostics.filter((one) => !isOfBuild(one)).map(diagnosticText))
          findings.add(withoutDir(line, running.workingDir ?? directory));
  } catch (error) {
    if (!isAppError(error) || error.code === 'CLI_REMOTE') throw error;
    if (error.reasons.length > 0 && error.reasons.every(isOfBuild))
      return [...findings, 'There is no plan, because the settings of a build have changed.'];
    // The cause may be a new file, which only the real deployment has.
    plan = `It can't be made: ${error.reasons.length > 0 ? 'see the errors above' : error.message}`;
  }
  return [
    ...findings,
    `The plan for ${names}:`,
    ...plan
      .trimEnd()
      .split('\n')
      .map((line) => `  ${line}`),
    `The plan can't know ${unknownsOf(order).join(', or ')}.`,
  ];
}

/** The server plans without the sources, so it can't build what the run would. */
function isOfBuild({ code }: { readonly code: string }): boolean {
  return code === 'CLI_BUILD_CHANGED';
}

/** The variables and profiles of the run. They are left out if the revision has the same, as an older server needs. */
function choicesOf({
  inputs,
  code: { profiles },
  variables: stored,
  running,
}: DryOrder): Pick<SourceRequest, 'run'> {
  const { FLOTILLA_COMMIT: _, ...former } = running?.given ?? {};
  const run = { variables: { ...stored, ...inputs?.variables }, profiles };
  return isDeepStrictEqual(run, { variables: former, profiles: running?.profiles ?? [] }) ? {} : { run };
}

function unknownsOf({ files, built, inputs, variables, code }: DryOrder & DryLoaded): string[] {
  const { databases = [], volumes = [] } = code.options ?? {};
  return [
    ...(built.length > 0 ? [`whether the build gives ${built.join(', ')} a new image`] : []),
    inputs?.pull === true ? 'which newer images --pull finds' : 'whether a tag has moved on the server',
    ...(Object.keys(variables).length > 0 ? ['what the new variables change through `env_file`'] : []),
    ...(databases.length + volumes.length > 0 ? ['what --with and --volume add'] : []),
    ...(files.some((one) => one.path.endsWith(generatedName))
      ? ['which files lie outside volumes']
      : []),
    'what has changed in other files',
  ];
}
