import { relative } from 'node:path';
import { deploySource, readSource } from '../../../api/sources.ts';
import type { KnownCode } from '../../../api/uploads.ts';
import { isAppError } from '../../../base/app-error.ts';
import { bytesSize, counted } from '../../../base/units.ts';
import type { Upload } from '../../../deploy/upload/read-checkout.ts';
import { totalBytesOf } from '../../../model/uploads.ts';
import type { Target } from '../../application/application.ts';
import type { ComposeFile } from '../../application/check-name.ts';
import { runLineForShell } from '../../application/hints.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';
import { planText } from '../../print/plan.ts';
import { readDotenvFiles } from '../env/dotenv-files.ts';
import { chosenFiles } from './chosen-files.ts';
import { inputLines } from './run-inputs.ts';
import type { RunInputs } from '../../../model/run-inputs.ts';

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
  {
    upload,
    code,
    envFiles,
    inputs,
  }: {
    readonly inputs: RunInputs | undefined;
    readonly upload: Upload;
    readonly code: KnownCode;
    readonly envFiles: readonly string[];
  },
): Promise<void> {
  const { name, nameSource, server, directory } = target;
  const entries = upload.groups.flatMap((one) => one.entries);
  const variables = Object.keys(readDotenvFiles(envFiles, context));
  const chosen = await chosenFiles(await context.daemon(), target, { upload, code, variables });
  const lines = [
    `Server:      ${server.name ?? 'this machine'} (${sourceTexts[server.source]})`,
    `Application: ${name} (${sourceTexts[nameSource]})`,
    `Directory:   ${directory}`,
    ...(variables.length === 0 ? [] : [`Would store the variables ${variables.join(', ')}`]),
    ...inputLines(inputs),
    `Would send ${counted(entries.length, 'file')} (${bytesSize(totalBytesOf(entries))}), ` +
      `except those that the server has:`,
    ...entries.map((one) => `  ${one.name}`).sort(),
    ...chosen.lines.map((line) => runLineForShell(context, line)),
    ...(await planLines(context, target, chosen.files)),
    'This was a dry run, so nothing was stored.',
  ];
  await context.out.write(lines.map((line) => `${plainLine(line)}\n`).join(''));
}

/** Has the server plan the checkout's compose files in place of those that run. */
async function planLines(
  context: CliContext,
  target: Target,
  own: readonly ComposeFile[],
): Promise<string[]> {
  const { name: project, directory } = target;
  const client = await context.daemon();
  const running = await client.call(readSource, { project });
  if (running.revision === 0)
    return [`${project} is not deployed, so all of its services would be new.`];
  const names = own.map((one) => relative(directory, one.path));
  if (own.length !== running.files.length)
    return [
      `There is no plan, because ${project} runs from other compose files than ${names.join(', ')}.`,
    ];
  const files = running.files.map(({ path }, index) => ({ path, text: own[index]?.text ?? '' }));
  const heading =
    `The plan for ${names.join(', ')}, ` +
    'if images, variables, the override file and other files stay as they are:';
  let [plan, findings] = ['', [] as string[]];
  try {
    for await (const event of client.events(deploySource, { project, body: { files, mode: 'plan' } }))
      if (event.kind === 'plan') plan = planText(event.plan, '--dry-run');
      else if (event.kind === 'diagnostics')
        findings = event.diagnostics.map((one) => `${one.severity}: ${one.message}`);
  } catch (error) {
    if (!isAppError(error) || error.code === 'CLI_REMOTE') throw error;
    // The cause may be a new file or variable, which only the real deployment has.
    plan = `It can't be made: ${error.message}`;
  }
  return [heading, ...[...findings, ...plan.trimEnd().split('\n')].map((line) => `  ${line}`)];
}
