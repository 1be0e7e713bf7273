import { removeContainer, removeNamedServices } from '../../api/containers.ts';
import { eachName } from '../each-name.ts';
import type { CliContext } from '../context.ts';
import { declareRefused } from '../refuse-flags.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { forShell } from '../application/hints.ts';

export const rmCommand: Definition = defineCommand('rm', runRm, (command) =>
  declareRefused(command, {
    '-l, --link': 'a link belongs to its container: create that again without it',
  })
    .description('Remove one or more containers')
    .argument('<container...>')
    .option('-f, --force', 'Force the removal of a running container (uses SIGKILL)')
    .option('-v, --volumes', 'Remove anonymous volumes associated with the container'),
);

async function runRm({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const how = { force: options['force'] === true, volumes: options['volumes'] === true };
  const { removed } = await client.call(removeNamedServices, { body: { names, ...how } });
  const remove = async (name: string): Promise<void> => {
    if (removed.includes(name)) return context.out.write(`${name}\n`);
    const { replacedBy } = await client.call(removeContainer, { name, ...how });
    context.out.write(`${name}\n`);
    if (replacedBy === null) return;
    const { projectName, serviceName } = replacedBy;
    context.err.write(
      forShell(
        context,
        `${name} was removed, but service ${serviceName} of application ${projectName} still needs it, ` +
          'and a new one is created.\n' +
          `  to stop it for good: flotilla app stop -p ${projectName} ${serviceName}, ` +
          `or flotilla compose -p ${projectName} down ${serviceName}\n`,
      ),
    );
  };
  // Like Docker: scripts remove a container that may not exist before they create it.
  await eachName(context, names, remove, how.force ? 'DAEMON_CONTAINER_NOT_FOUND' : undefined);
}
