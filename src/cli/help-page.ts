import type { Command } from 'commander';
import type { Subcommands } from './define-group.ts';

/** The commands under each heading, in this order. A command that is in no group is listed last. */
const groups: Readonly<Record<string, string>> = {
  'Common commands': 'compose init setup deploy rollback status ps logs exec run build why ui',
  Applications:
    'app stack service job env secret config database override domain ingress git backup notify silence import-docker',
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

/** The everyday commands, each with its usual arguments. They fill one screen of 24 lines and 80 columns. */
const everyday: readonly (readonly [call: string, about: string])[] = [
  ['init', 'Write a compose file for this project'],
  ['setup USER@HOST', 'Install Flotilla on a server, over ssh'],
  ['deploy', 'Deploy this directory'],
  ['status', 'Show the applications, and what is wrong'],
  ['logs [-f] [SERVICE]', 'Show the logs'],
  ['exec SERVICE COMMAND', 'Run a command in a service'],
  ['restart SERVICE', 'Restart a service'],
  ['rollback [REVISION]', 'Return to the former code'],
  ['app history|scale|stop|rm', 'List its revisions, or scale, stop or remove it'],
  ['env ls|set|rm|apply', 'Store variables (KEY=VALUE), then apply them'],
  ['domain ls|add|rm', 'Manage domains, with HTTPS'],
  ['database add|upgrade', 'Manage postgres or mariadb (service db), or redis'],
  ['backup storage add NAME', 'Choose where backups go: --repo URL --init'],
  ['backup create|restore', 'Back up or restore; nightly: backup schedule NAME'],
  ['git add URL', 'Deploy each push to a repository'],
  ['node ls|add', 'Manage the servers of a cluster'],
  ['user invite NAME --role R', 'Invite a colleague, after `ui publish HOST`'],
  ['ui', 'Open the web UI'],
  ['compose up|down|…', 'Run Compose applications, as with Docker'],
];

/** What `flotilla --help` prints. */
export function helpPage(root: Command): string {
  const width = Math.max(...everyday.map(([call]) => call.length)) + 2;
  return [
    `Usage: ${root.name()} ${root.usage()}`,
    ...everyday.map(([call, about]) => `  ${call.padEnd(width)}${about}`),
    '',
    'Commands work on the application of this directory, or on that of -p NAME.',
    'More: `flotilla COMMAND --help`, and `flotilla help --all` for all commands.',
    '',
  ].join('\n');
}

/** What `flotilla help --all` prints. */
export function fullHelpPage(root: Command, commands: Subcommands): string {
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
