import { relative, resolve } from 'node:path';
import { AppError } from '../../../base/app-error.ts';
import { readCheckout } from '../../../deploy/upload/read-checkout.ts';
import { isNoFile } from '../../../model/app-options.ts';
import { pathExistsSync } from '../../../os/sync-files.ts';
import { appOptionsOf, declareAppOptions } from '../../app-options.ts';
import {
  type Checkout,
  checkoutOf,
  linkCheckout,
  withApplication,
} from '../../application/application.ts';
import { textList, usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { type Definition, defineCommand, type Parsed } from '../../define-command.ts';
import { collectText } from '../../filters.ts';
import { plainLine } from '../../print/plain-text.ts';
import { allLogins } from '../../registry-logins.ts';
import { failureText } from '../git/run-end.ts';
import { followRun, type RunEnd } from './follow-run.ts';
import { trialFlag, trialMsOf } from '../../trial-flag.ts';

/** Variables, the permits of the files and those of a build may each be missing in turn. */
const attemptsMax = 5;

export const deployCommand: Definition = defineCommand('deploy', deploy, (command) =>
  declareAppOptions(
    withApplication(command)
      .description(
        'Send this directory to the server, which builds and deploys it. The server remembers the options.',
      )
      .option('-f, --file <path>', "Compose files; '': the usual ones; none: generate one", collectText)
      .option('--profile <name>', "Profiles to enable; '': none", collectText)
      .option('--env-file <file>', "First store this file's variables, as `env set` does", collectText)
      .option(...trialFlag)
      .option('--grant', 'Give the application the permits that it lacks (admins only)'),
  ),
);

async function deploy(parsed: Parsed, context: CliContext): Promise<void> {
  const { options } = parsed;
  const listed = (name: string): string[] | undefined =>
    options[name] === undefined ? undefined : textList(options[name]).filter((one) => one !== '');
  const given = {
    options: appOptionsOf(parsed),
    trialMs: trialMsOf(options),
    profiles: listed('profile'),
  };
  const named = listed('file');
  const isGenerating = isNoFile(named, (one) => pathExistsSync(resolve(context.cwd, one)));
  const checkout = await checkoutOf(context, options, isGenerating ? [] : named);
  const { name: project, directory } = checkout;
  const files = isGenerating
    ? named
    : named?.map((one) => pathInCheckout(resolve(context.cwd, one), checkout));
  const [upload, logins] = await Promise.all([
    readCheckout(directory, context.env),
    allLogins(context.env),
  ]);
  for (const text of upload.warnings) await context.err.write(`warning: ${plainLine(text)}\n`);
  const envFiles = textList(options['envFile']);
  if (envFiles.length > 0) await (await import('./supply.ts')).storeEnvFiles(context, project, envFiles);
  const settings = { ...given, files, logins };
  for (let attempt = 1; ; attempt += 1) {
    const end = await followRun(context, { project, upload, settings }, () =>
      linkCheckout(context, checkout),
    );
    if (end.run.state === 'deployed') return context.out.write(successText(project, end));
    const { supplyMissing } = await import('./supply.ts');
    const { isSupplied, hint } = await supplyMissing(context, checkout, {
      run: end.run,
      isGranted: options['grant'] === true,
    });
    if (!isSupplied || attempt === attemptsMax)
      throw new AppError({
        code: 'DAEMON_GIT_FAILED',
        message: `the deployment of ${project} ${failureText(end.run)}`,
        hint,
      });
  }
}

function pathInCheckout(path: string, { directory }: Checkout): string {
  const inside = relative(directory, path);
  if (inside.startsWith('../')) throw usage(`--file: ${path} is outside of ${directory}, which is sent`);
  if (!pathExistsSync(path)) throw usage(`--file: ${path} does not exist`);
  return inside;
}

function successText(project: string, { revision, urls, ports, host }: RunEnd): string {
  const addresses = [...urls, ...ports.map(({ service, port }) => `${host}:${port} (${service})`)];
  return [
    `Deployed ${project}${revision === undefined ? '' : ` as revision ${revision}`}`,
    ...addresses.map((one) => `  ${one}`),
    ...(addresses.length > 0 ? [] : [`To give it an address: flotilla domain add DOMAIN -p ${project}`]),
  ]
    .map((line) => `${plainLine(line)}\n`)
    .join('');
}
