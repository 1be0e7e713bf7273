import type { Command } from 'commander';
import type { Subcommands } from './define-group.ts';

/** The commands under each heading, in this order. A command that is in no group is listed last. */
const groups: Readonly<Record<string, string>> = {
  'Common commands': 'compose init status ps logs exec run build why ui',
  Applications:
    'stack service job env secret config database override ingress git backup notify silence import-docker',
  Cluster: 'swarm node context user permit audit store',
  Containers:
    'container create start stop restart kill pause unpause rm inspect stats top port port-forward ' +
    'attach wait cp diff rename update commit export',
  Images:
    'image images pull push tag rmi login logout search scan manifest history save load import builder buildx',
  'Networks and volumes': 'network volume',
};

/** These work as in Docker, so their names are enough. */
const asInDocker: readonly string[] = ['Containers', 'Images'];
const namesPerLine = 11;

/** What `flotilla --help` prints. */
export function helpPage(root: Command, commands: Subcommands): string {
  const names = Object.keys(commands);
  const grouped = Object.entries(groups).map(([heading, text]) => ({
    heading,
    listed: text.split(' ').filter((name) => names.includes(name)),
  }));
  const others = names.filter((name) => !grouped.some(({ listed }) => listed.includes(name)));
  const width = Math.max(...names.map((name) => name.length)) + 2;
  return [
    `Usage: ${root.name()} ${root.usage()}`,
    '',
    root.description(),
    '',
    ...[...grouped, { heading: 'Other commands', listed: others }].flatMap(({ heading, listed }) => [
      `${heading}:`,
      ...(asInDocker.includes(heading)
        ? wrapped(listed)
        : listed.map((name) => `  ${name.padEnd(width)}${commands[name]?.summary}`)),
      '',
    ]),
    'Run `flotilla COMMAND --help` for more information on a command.',
    '',
  ].join('\n');
}

function wrapped(names: readonly string[]): string[] {
  const rows = Map.groupBy(names, (_, index) => Math.floor(index / namesPerLine));
  return [...rows.values()].map((row) => `  ${row.join(', ')}`);
}
