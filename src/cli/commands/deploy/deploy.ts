import { relative, resolve } from 'node:path';
import { AppError } from '../../../base/app-error.ts';
import { isDeployer } from '../../../deploy/other-nodes.ts';
import { readCheckout } from '../../../deploy/upload/read-checkout.ts';
import type { UploadOrder } from '../../../deploy/upload/send-upload.ts';
import { isNoFile, mergedAppOptions } from '../../../model/app-options.ts';
import { pathExistsSync } from '../../../os/sync-files.ts';
import { appOptionsOf, declareAppOptions } from '../../app-options.ts';
import {
  type Checkout,
  linkCheckout,
  targetOf,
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
import { forShell } from '../../application/hints.ts';
import { checkName } from '../../application/check-name.ts';
import { checkOrigin, rememberOrigin } from '../../application/check-origin.ts';
import { checkPart } from '../../application/check-part.ts';
import { knownCodeOf, noteOptions } from '../../application/known-code.ts';
import { otherTargetNotes } from '../../application/other-target.ts';
import { note } from '../../remote/announce.ts';
import { acceptIncluded, checkIncluded, includedPaths } from './included-paths.ts';
import { runInputsOf } from './run-inputs.ts';
import { findLeftOut } from './left-out.ts';
import { siblingWarnings, whereOptionsHold } from './monorepo.ts';
import { showLastLines } from '../../application/last-lines.ts';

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
      .option(
        '--include <path>',
        "From now on, also send this path, although Git ignores it; '': forget the former ones",
        collectText,
      )
      .option(
        '--var <key=value>',
        'For this version only: a variable for the compose files, such as a tag',
        collectText,
      )
      .option('--pull', 'For this run only: pull newer images and base images')
      .option('--no-cache', 'For this run only: build without the cache')
      .option(...trialFlag)
      .option('--dry-run', 'Show the target, the options, the files and the plan, and store nothing')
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
    inputs: runInputsOf(parsed, context),
  };
  const named = listed('file');
  const isGenerating = isNoFile(named, (one) => pathExistsSync(resolve(context.cwd, one)));
  const target = await targetOf(context, options, isGenerating ? [] : named);
  const checkout =
    (named ?? given.options?.dir) === undefined ? await whereOptionsHold(context, target) : target;
  const { name: project, directory } = checkout;
  const files = isGenerating
    ? named
    : named?.map((one) => pathInCheckout(resolve(context.cwd, one), checkout));
  const typed = includedPaths(listed('include') ?? [], context, directory);
  const forgetsIncluded = textList(options['include']).includes('');
  // The connection is made while the files are listed.
  const asking = knownCodeOf(context, project);
  const including = asking
    .then(
      (one) => (forgetsIncluded ? [] : (one.included ?? [])),
      () => [],
    )
    .then((remembered) => [...new Set([...remembered, ...typed])]);
  const [upload, logins] = await Promise.all([
    readCheckout(directory, context.env, including),
    allLogins(context.env),
  ]);
  const otherTargets = await otherTargetNotes(context, checkout);
  const { machine } = await context.daemon();
  if (machine === undefined) note(context, `${project} on this machine`);
  else machine.announce(project);
  for (const line of otherTargets) note(context, line);
  const known = await asking;
  const included = options['include'] === undefined ? undefined : await including;
  const code = {
    files: files ?? known.files,
    profiles: given.profiles ?? known.profiles,
    included: included ?? known.included,
    trialMs: given.trialMs ?? known.trialMs,
    options: mergedAppOptions(known.options ?? {}, given.options ?? {}),
  };
  await checkPart(context);
  await checkName(context, checkout, { code, known });
  const origin = await checkOrigin(context, checkout, { ...known, next: code });
  await noteOptions(context, project, code);
  checkIncluded(context, checkout, { paths: code.included ?? [], typed, upload });
  context.targetNamed = Promise.resolve();
  for (const text of upload.warnings) await context.err.write(`warning: ${plainLine(text)}\n`);
  const order = { upload, code, inputs: given.inputs };
  const { warnings, ignoredMounts } = await findLeftOut(context, checkout, order);
  for (const text of [...(await siblingWarnings(context, checkout, code)), ...warnings])
    await context.err.write(`warning: ${plainLine(forShell(context, text))}\n`);
  const envFiles = textList(options['envFile']);
  if (options['dryRun'] === true)
    return (await import('./dry-run.ts')).printDryRun(context, checkout, { ...order, envFiles });
  if (envFiles.length > 0) await (await import('./supply.ts')).storeEnvFiles(context, project, envFiles);
  if (included !== undefined) acceptIncluded(context, checkout, included);
  const settings = {
    ...given,
    files,
    included,
    logins,
    ...(ignoredMounts.length > 0 && { ignoredMounts }),
  };
  const end = await runUntilDeployed(context, target, {
    upload,
    settings,
    isGranted: options['grant'] === true,
  });
  if (origin !== null) await rememberOrigin(context, project, origin);
  const needsAdmin = await isDeployer(await context.daemon()).catch(() => false);
  await context.out.write(forShell(context, successText(project, end, needsAdmin)));
  if (end.isFirst === true) await showLastLines(context, project);
  if (machine === undefined) note(context, `${project} runs on this machine`);
  if (checkout.server.source !== 'default' || machine !== undefined || otherTargets.length === 0) return;
  const toRemove = `To remove it here: flotilla --context default app rm -p ${project}`;
  if (end.isFirst === true) note(context, toRemove);
  for (const line of otherTargets) note(context, line);
}

/** Starts another run whenever the user has supplied what the last one lacked. Errors: DAEMON_GIT_FAILED. */
async function runUntilDeployed(
  context: CliContext,
  checkout: Checkout,
  {
    upload,
    settings,
    isGranted,
  }: Pick<UploadOrder, 'upload' | 'settings'> & { readonly isGranted: boolean },
): Promise<RunEnd> {
  const project = checkout.name;
  for (let attempt = 1; ; attempt += 1) {
    const end = await followRun(context, { project, upload, settings }, () =>
      linkCheckout(context, checkout),
    );
    if (end.run.state === 'deployed') return end;
    const { supplyMissing } = await import('./supply.ts');
    const { isSupplied, hint } = await supplyMissing(context, checkout, {
      run: end.run,
      isGranted,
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

function successText(project: string, end: RunEnd, needsAdmin: boolean): string {
  const { revision, urls, ports, host, run } = end;
  const toAdd = `${needsAdmin ? ', ask an admin to run' : ''}: flotilla domain add DOMAIN -p ${project}`;
  const caveat = run.message === undefined ? '' : `, but ${run.message}`;
  const addresses = [...urls, ...ports.map(({ service, port }) => `${host}:${port} (${service})`)];
  return [
    `Deployed ${project}${revision === undefined ? '' : ` as revision ${revision}`}${caveat}`,
    ...addresses.map((one) => `  ${one}`),
    ...(addresses.length > 0 ? [] : [`To give it an address${toAdd}`]),
  ]
    .map((line) => `${plainLine(line)}\n`)
    .join('');
}
