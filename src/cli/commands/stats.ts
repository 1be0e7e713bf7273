import { inspectContainer, listContainers } from '../../api/containers.ts';
import { formatFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { showUsage, type ShownContainer } from '../show-usage.ts';

export const statsCommand: Definition = defineCommand('stats', runStats, (command) =>
  command
    .description("Display a live stream of containers' resource usage statistics")
    .argument('[container...]')
    .option('-a, --all', 'Show all containers (default shows just running)')
    .option(...formatFlag)
    .option('--no-stream', 'Disable streaming stats and only pull the first result')
    .option('--no-trunc', 'Do not truncate output'),
);

async function runStats({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const containers = async (signal: AbortSignal): Promise<readonly ShownContainer[]> => {
    if (names.length === 0) return client.call(listContainers, { all: options['all'] === true });
    // `inspect` also finds containers on other nodes.
    return Promise.all(
      names.map(async (given) => {
        const { Id, Name, State } = await client.call(inspectContainer, { name: given }, signal);
        return { id: Id, name: Name.replace(/^\//, ''), state: State.Status, given };
      }),
    );
  };
  await showUsage({ client, context, containers, options });
}
