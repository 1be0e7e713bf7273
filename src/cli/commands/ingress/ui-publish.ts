import {
  inspectUiPublication,
  publicationSettings,
  publishUi,
  type UiPublication,
  unpublishUi,
} from '../../../api/web.ts';
import { text, usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import type { Parsed } from '../../define-command.ts';
import { type Subcommands, verb } from '../../define-group.ts';
import { collectText } from '../../filters.ts';
import { callUpdating, listIfGiven, resetFlag, resetsOf } from '../../reset-flag.ts';
import { forShell } from '../../application/hints.ts';

export const publishCommands: Subcommands = {
  ...verb(
    'ui publish',
    'Serve the web UI, the API and webhooks under a host name, with HTTPS',
    runPublish,
    (command) =>
      resetFlag(command, publicationSettings)
        .argument('<host>')
        .option('--tls <source>', 'Where the certificate comes from: auto or internal (default: auto)')
        .option('--allow <subnet>', 'Only let this address or subnet in; can be repeated', collectText),
  ),
  ...verb('ui status', 'Show where the web UI is published', runStatus, (command) =>
    command.option('--format <format>', 'pretty or json', 'pretty'),
  ),
  ...verb(
    'ui unpublish',
    'Stop serving the web UI under its host name',
    runUnpublish,
    (command) => command,
  ),
};

async function runPublish({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const tls = text(options['tls']) ?? undefined;
  if (tls !== undefined && tls !== 'auto' && tls !== 'internal')
    throw usage(`--tls takes auto or internal, not "${tls}"`);
  const body = { name, tls, allow: listIfGiven(options['allow']) } as const;
  const client = await context.daemon();
  const { publication, warnings } = await callUpdating(
    context,
    resetsOf(options, publicationSettings),
    (update) => client.call(publishUi, { body, ...update }),
  );
  for (const one of warnings) await context.err.write(`warning: ${one}\n`);
  await context.out.write(textOf(publication));
  await context.err.write(
    forShell(context, 'To let someone sign in: flotilla user invite NAME --role admin\n'),
  );
}

async function runStatus({ options }: Parsed, context: CliContext): Promise<void> {
  const format = text(options['format']);
  if (format !== 'pretty' && format !== 'json')
    throw usage(`--format takes pretty or json, not "${format}"`);
  const { publication } = await (await context.daemon()).call(inspectUiPublication, {});
  if (format === 'json') return context.out.write(`${JSON.stringify(publication)}\n`);
  await context.out.write(
    forShell(
      context,
      publication === null
        ? 'The web UI is not published. To publish it: flotilla ui publish HOST\n'
        : textOf(publication),
    ),
  );
}

async function runUnpublish(_: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(unpublishUi, {});
  await context.out.write('The web UI is no longer published.\n');
}

function textOf({ url, allow, certificate }: UiPublication): string {
  const { source, state, problem } = certificate ?? { source: 'none', state: 'pending', problem: null };
  return [
    `URL:          ${url}`,
    `Clients:      ${allow.join(', ') || 'all'}`,
    `Certificate:  ${source}, ${state}`,
    ...(problem === null ? [] : [`Problem:      ${problem.message}`, `Fix:          ${problem.hint}`]),
    '',
  ].join('\n');
}
