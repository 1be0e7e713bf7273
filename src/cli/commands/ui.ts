import { createUiLink } from '../../api/web.ts';
import { openBrowser } from '../../os/programs/open-browser.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { defineGroup, withSubcommands } from '../define-group.ts';
import { publishCommands } from './ingress/ui-publish.ts';
import { httpsUrlOf } from '../remote/address.ts';
import { remoteOf } from '../remote/contexts.ts';

const commandLines = Object.entries(publishCommands).map(
  ([name, { summary }]) => `  ${name.padEnd(11)}${summary}`,
);

const linkCommand = defineCommand('ui', runUi, (command) =>
  command
    .usage('COMMAND')
    .description(
      'Without a command: print a link that signs in to the web UI once, and open it in a browser',
    )
    .addHelpText('after', `\nCommands:\n${commandLines.join('\n')}`)
    .option('--no-open', 'Only print the link'),
);

/** Without a subcommand, it prints a link. */
export const uiCommand: Definition = {
  run: async (args, context) => {
    const [first = '-'] = args;
    if (first.startsWith('-')) return linkCommand.run(args, context);
    return defineGroup({
      name: 'ui',
      about: 'Open and publish the web UI',
      commands: publishCommands,
    }).run(args, context);
  },
  describe: async (context) =>
    withSubcommands(await linkCommand.describe(context), { commands: publishCommands }, context),
};

async function runUi({ options }: Parsed, context: CliContext): Promise<void> {
  const address = remoteOf(context.env)?.address;
  if (address?.startsWith('https://') === true) {
    const { origin } = httpsUrlOf(address, 'the address');
    await context.out.write(`${origin}\n`);
    await context.err.write('Sign in there with your access token.\n');
    if (options['open'] !== false) await openBrowser(origin, context.env);
    return;
  }
  const client = await context.daemon();
  const { url, networkUrl } = await client.call(createUiLink, {});
  const isRemote = client.remoteHost !== undefined;
  await context.out.write(`${url}\n`);
  if (networkUrl !== undefined) await context.err.write(`From other machines: ${networkUrl}\n`);
  else if (isRemote || context.env['SSH_CONNECTION'] !== undefined) {
    const { port } = new URL(url);
    await context.err.write(
      `On your own machine, first run: ssh -N -L ${port}:127.0.0.1:${port} ${address ?? 'SERVER'}\n`,
    );
  }
  // This machine's loopback is not that of a remote daemon.
  const reachable = isRemote ? networkUrl : url;
  if (options['open'] !== false && reachable !== undefined) await openBrowser(reachable, context.env);
}
