import type { Command } from 'commander';
import { branchPattern, type GitSettings, putGitSource } from '../../../api/git.ts';
import { AppError } from '../../../base/app-error.ts';
import { durationMs } from '../../../base/duration.ts';
import { registryOfServer } from '../../../base/image-reference.ts';
import { previewsMax, previewsUsual } from '../../../model/git-previews.ts';
import { appOptionsOf, declareAppOptions } from '../../app-options.ts';
import type { CliContext } from '../../context.ts';
import type { Parsed } from '../../define-command.ts';
import { variablesOf } from '../../env-file.ts';
import { readDotenvFiles } from '../env/dotenv-files.ts';
import { collectText } from '../../filters.ts';
import { readTextInput } from '../../open-input.ts';
import { loginsOf } from '../../registry-logins.ts';
import { ramInBytes } from '../../../base/units.ts';
import { trialFlag, trialMsOf } from '../../trial-flag.ts';
import { forShell } from '../../application/hints.ts';

/** The flags of `git add` and `git update`. */
export function declareSettings(command: Command): Command {
  return declareAppOptions(command)
    .option('-b, --branch <name>', "The branch to deploy; by default, the repository's default branch")
    .option('--tags <pattern>', "Deploy the highest tag that matches, such as 'v*', instead of a branch")
    .option(
      '-f, --file <path>',
      'Compose files, from the repository root; none: generate one',
      collectText,
    )
    .option('--profile <name>', 'Profiles to enable', collectText)
    .option('--test <service>', 'A service that has to exit with 0 before anything is deployed')
    .option('--test-egress', 'Let the test reach the internet and other hosts')
    .option(
      '--build-cpus <number>',
      'The CPUs that a step of a build may use; 0: all that are idle (default)',
    )
    .option(
      '--build-memory <bytes>',
      'The memory that a step of a build may use; 0: what is free (default)',
    )
    .option(
      '--build-constraint <constraint>',
      "Build on a node that meets this, such as node.labels.builds==true; '': on the leader (default)",
      collectText,
    )
    .option('--push', 'Push the images that were built to the registries in their names')
    .option(...trialFlag)
    .option('--poll <duration>', 'How often to look for new commits; 0: never (default 1m)')
    .option(
      '--previews <pattern>',
      'Deploy each branch that matches as a preview; * stands for any text',
      collectText,
    )
    .option('--preview-domain <domain>', 'Serve the routes of a preview at BRANCH.DOMAIN')
    .option('--previews-max <number>', `How many previews there may be (default ${previewsUsual})`)
    .option('--webhook', 'Accept webhooks, and print their URL and secret')
    .option('--webhook-secret-file <file>', 'Accept webhooks with the secret in this file')
    .option(
      '--token-file <file>',
      'An access token or password for an https URL; - reads standard input',
    )
    .option('--username <name>', 'The user of that token (default "git")')
    .option(
      '--ssh-key-file <file>',
      'The private deploy key for an ssh URL; by default, one is generated',
    )
    .option('--status', 'Set the status of commits at the git host (default, if there is a token)')
    .option('--no-status', "Don't set the status of commits")
    .option('--status-token-file <file>', 'The token for statuses; by default, that of --token-file')
    .option('--status-url <url>', "The repository's page in a browser, if an ssh URL doesn't tell it")
    .option(
      '-e, --env <name=value>',
      'Variables of the application, as with `flotilla env set`',
      collectText,
    )
    .option('--env-file <file>', 'Read such variables from a file with the syntax of .env', collectText)
    .option('--secret <name=file>', 'Variables with the content of a file, which logs hide', collectText)
    .option('--login <registry>', 'Pull and push with your login for this registry', collectText);
}

export async function putSource(isUpdate: boolean, parsed: Parsed, context: CliContext): Promise<void> {
  const [project = ''] = parsed.args;
  const body = await settingsOf(parsed, context);
  const client = await context.daemon();
  const { run, noRunBecause, webhookUrl, webhookSecret, publicKey } = await client.call(putGitSource, {
    project,
    update: isUpdate,
    body,
  });
  const lines = [
    webhookUrl && `Webhook URL:    ${webhookUrl}`,
    webhookSecret && `Webhook secret: ${webhookSecret}`,
    publicKey && `Deploy key:     ${publicKey}`,
    !isUpdate &&
      body.previews &&
      !body.previewDomain &&
      `Previews have no routes until they get a domain: flotilla git update ${project} --preview-domain DOMAIN`,
    run !== null && queuedText(project, run),
    publicKey && `Add the key to the repository, then deploy it: flotilla git sync ${project}`,
    noRunBecause &&
      `No run was started, because ${noRunBecause}. To deploy now: flotilla git sync ${project}`,
  ];
  await context.out.write(
    forShell(context, lines.flatMap((line) => (line ? [`${line}\n`] : [])).join('')),
  );
}

export function queuedText(project: string, run: number): string {
  return `Run ${run} has been queued. To follow it: flotilla git logs --follow ${project}`;
}

async function settingsOf(
  { args: [project = '', url], options }: Parsed,
  context: CliContext,
): Promise<GitSettings> {
  const text = (name: string): string | undefined =>
    typeof options[name] === 'string' ? options[name] : undefined;
  const list = (name: string): string[] | undefined =>
    Array.isArray(options[name]) ? options[name].map(String) : undefined;
  const flag = (name: string): boolean | undefined =>
    typeof options[name] === 'boolean' ? options[name] : undefined;
  const read = (file: string): Promise<string> =>
    readTextInput(file, context, { what: 'a secret', maxBytes: 64 * 1024 });
  const trimmed = async (file: string | undefined): Promise<string | undefined> =>
    file === undefined ? undefined : (await read(file)).trim();
  const removed = Object.fromEntries((list('envRm') ?? []).map((name) => [name, null]));
  const secrets: Record<string, string | null> = { ...removed };
  for (const pair of list('secret') ?? []) {
    const [, name, file] = /^([^=]+)=(.+)$/s.exec(pair) ?? [];
    if (name === undefined || file === undefined) throw usage('--secret takes NAME=FILE');
    secrets[name] = secretOf(await read(file));
  }
  const webhookSecret = await trimmed(text('webhookSecretFile'));
  return {
    url,
    branch: branchOf(text('branch'), project),
    tags: text('tags'),
    files: list('file')?.filter((one) => one !== ''),
    profiles: list('profile')?.filter((one) => one !== ''),
    testService: text('test'),
    testHasEgress: flag('testEgress'),
    buildCpus: cpusOf(text('buildCpus')),
    buildMemoryBytes: memoryBytesOf(text('buildMemory')),
    buildConstraints: list('buildConstraint')?.filter((one) => one !== ''),
    pushesImages: flag('push'),
    trialMs: trialMsOf(options),
    pollMs: pollMsOf(text('poll')),
    hasWebhook: webhookSecret === undefined ? flag('webhook') : true,
    webhookSecret,
    previews: options['previews'] === false ? [] : list('previews'),
    previewDomain: text('previewDomain')?.toLowerCase(),
    previewsMax: previewsMaxOf(text('previewsMax')),
    username: text('username'),
    token: await trimmed(text('tokenFile')),
    sshKey: await trimmed(text('sshKeyFile')),
    reportsStatus: flag('status'),
    statusUrl: text('statusUrl'),
    statusToken: await trimmed(text('statusTokenFile')),
    variables: {
      ...removed,
      ...readDotenvFiles(list('envFile') ?? [], context),
      ...variablesOf(list('env') ?? [], context.env),
    },
    secrets,
    options: appOptionsOf({ options }),
    logins: await Promise.all((list('login') ?? []).map((one) => loginOf(one, context))),
  };
}

/** The line break after a password comes from an editor. A key or a certificate needs its last one. */
function secretOf(text: string): string {
  const line = text.replace(/\r?\n$/, '');
  return line.includes('\n') ? text : line;
}

function branchOf(given: string | undefined, project: string): string | undefined {
  if (given === undefined || branchPattern.test(given)) return given;
  throw new AppError({
    code: 'CLI_USAGE',
    message: `--branch takes the name of one branch, not "${given}"`,
    hint: /[*?[]/.test(given)
      ? 'for a pattern of tags, use --tags; for a pattern of branches, use --previews'
      : `to deploy a tag or a commit: flotilla git sync ${project} --ref REF`,
  });
}

function pollMsOf(given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  const ms = durationMs(given) ?? -1;
  if (ms === 0 || (ms >= 1000 && ms <= 86_400_000)) return ms;
  throw usage(`--poll takes 0, or a duration from 1s to 24h, not "${given}"`);
}

function cpusOf(given: string | undefined): number | undefined {
  if (given === undefined || /^\d*\.?\d+$/.test(given))
    return given === undefined ? undefined : Number(given);
  throw usage(`--build-cpus takes a number, such as 1.5, not "${given}"`);
}

function memoryBytesOf(given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  const bytes = ramInBytes(given);
  if (bytes.ok) return bytes.value;
  throw usage(`--build-memory takes a size, such as 2g, not "${given}"`);
}

function previewsMaxOf(given: string | undefined): number | undefined {
  if (given === undefined) return undefined;
  if (/^[1-9]\d*$/.test(given) && Number(given) <= previewsMax) return Number(given);
  throw usage(`--previews-max takes a number from 1 to ${previewsMax}, not "${given}"`);
}

async function loginOf(
  server: string,
  { env }: CliContext,
): Promise<NonNullable<GitSettings['logins']>[number]> {
  const [login] = await loginsOf(env)([`${registryOfServer(server)}/any`], 'push');
  if (login !== undefined) return login;
  throw new AppError({
    code: 'CLI_USAGE',
    message: `you have no login for ${server}`,
    hint: `flotilla login ${server}`,
  });
}

function usage(message: string): AppError {
  return new AppError({ code: 'CLI_USAGE', message, hint: 'flotilla git add --help' });
}
