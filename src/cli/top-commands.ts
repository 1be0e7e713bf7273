import type { Subcommands } from './define-group.ts';

/** The top-level commands. Each is in its own file, which is loaded when it is called. */
export const commands: Subcommands = {
  compose: {
    summary: 'Run Compose applications',
    load: async () => (await import('./compose/program.ts')).composeCommand,
  },
  setup: {
    summary: 'Install Flotilla on a server over ssh, and link this checkout to it',
    load: async () => (await import('./commands/remote/setup.ts')).setupCommand,
  },
  init: {
    summary: 'Write a compose file for the project in this directory',
    load: async () => (await import('./commands/init.ts')).initCommand,
  },
  deploy: {
    summary: 'Send this directory to the server, which builds and deploys it',
    load: async () => (await import('./commands/deploy/deploy.ts')).deployCommand,
  },
  rollback: {
    summary: 'Return an application to its former code, and keep its settings',
    load: async () => (await import('./commands/rollback.ts')).rollbackCommand,
  },
  run: {
    summary: 'Create and run a new container from an image',
    load: async () => (await import('./commands/run.ts')).runCommand,
  },
  ps: { summary: 'List containers', load: async () => (await import('./commands/ps.ts')).psCommand },
  logs: {
    summary: 'Show the logs of an application, a service or a container',
    load: async () => (await import('./commands/logs.ts')).logsCommand,
  },
  exec: {
    summary: 'Run a command in a running container',
    load: async () => (await import('./commands/exec.ts')).execCommand,
  },
  create: {
    summary: 'Create a new container',
    load: async () => (await import('./commands/run.ts')).createCommand,
  },
  start: {
    summary: 'Start one or more stopped containers',
    load: async () => (await import('./commands/attach.ts')).startCommand,
  },
  stop: {
    summary: 'Stop one or more running containers',
    load: async () => (await import('./commands/container-commands.ts')).stopCommand,
  },
  restart: {
    summary: 'Restart one or more containers',
    load: async () => (await import('./commands/container-commands.ts')).restartCommand,
  },
  kill: {
    summary: 'Kill one or more running containers',
    load: async () => (await import('./commands/container-commands.ts')).killCommand,
  },
  pause: {
    summary: 'Pause all processes of containers',
    load: async () => (await import('./commands/container-commands.ts')).pauseCommand,
  },
  unpause: {
    summary: 'Resume the processes of paused containers',
    load: async () => (await import('./commands/container-commands.ts')).unpauseCommand,
  },
  stats: {
    summary: 'Show the resource usage of containers',
    load: async () => (await import('./commands/stats.ts')).statsCommand,
  },
  events: {
    summary: 'Show what happens to containers, images, networks, volumes and services',
    load: async () => (await import('./commands/events.ts')).eventsCommand,
  },
  top: {
    summary: 'List the processes of a container',
    load: async () => (await import('./commands/container-commands.ts')).topCommand,
  },
  'port-forward': {
    summary: 'Forward ports of this machine to a container',
    load: async () => (await import('./commands/remote/port-forward.ts')).portForwardCommand,
  },
  context: {
    summary: 'Choose the machine that commands go to',
    load: async () => (await import('./commands/remote/context.ts')).contextCommand,
  },
  port: {
    summary: 'Show where the ports of a container are published',
    load: async () => (await import('./commands/port.ts')).portCommand,
  },
  wait: {
    summary: 'Wait until containers stop, and print their exit codes',
    load: async () => (await import('./commands/container-commands.ts')).waitCommand,
  },
  attach: {
    summary: 'Attach to the input and output of a running container',
    load: async () => (await import('./commands/attach.ts')).attachCommand,
  },
  cp: {
    summary: 'Copy files between a container and this machine',
    load: async () => (await import('./commands/cp.ts')).cpCommand,
  },
  commit: {
    summary: "Create a new image from a container's changes",
    load: async () => (await import('./commands/commit.ts')).commitCommand,
  },
  export: {
    summary: "Export a container's filesystem as a tar archive",
    load: async () => (await import('./commands/export.ts')).exportCommand,
  },
  diff: {
    summary: 'List the files that a container has changed',
    load: async () => (await import('./commands/diff.ts')).diffCommand,
  },
  rename: {
    summary: 'Rename a container',
    load: async () => (await import('./commands/container-commands.ts')).renameCommand,
  },
  update: {
    summary: 'Change the limits and the restart policy of containers',
    load: async () => (await import('./commands/update.ts')).updateCommand,
  },
  app: {
    summary: 'Manage an application: history, scale, cp, port-forward, stop, start, rm',
    load: async () => (await import('./commands/app.ts')).appCommand,
  },
  domain: {
    summary: 'Manage domains, with their routes and certificates',
    load: async () => (await import('./commands/ingress/ingress.ts')).ingressCommand('domain'),
  },
  ingress: {
    summary: 'The same as `domain`',
    load: async () => (await import('./commands/ingress/ingress.ts')).ingressCommand('ingress'),
  },
  status: {
    summary: 'Show the applications and all that is wrong',
    load: async () => (await import('./commands/status.ts')).statusCommand,
  },
  notify: {
    summary: 'Manage where notifications about problems go',
    load: async () => (await import('./commands/notify.ts')).notifyCommand,
  },
  silence: {
    summary: 'Send no notifications about an application or a node for a time',
    load: async () => (await import('./commands/silence.ts')).silenceCommand,
  },
  why: {
    summary: 'Explain what a service waits for, and why it was restarted or replaced',
    load: async () => (await import('./commands/why.ts')).whyCommand,
  },
  job: {
    summary: 'Manage the jobs of applications',
    load: async () => (await import('./commands/job.ts')).jobCommand,
  },
  backup: {
    summary: 'Schedule, make and restore backups',
    load: async () => (await import('./commands/backups/backup.ts')).backupCommand,
  },
  inspect: {
    summary: 'Show details of containers, images, volumes and networks',
    load: async () => (await import('./commands/inspect.ts')).inspectCommand,
  },
  rm: { summary: 'Remove containers', load: async () => (await import('./commands/rm.ts')).rmCommand },
  images: {
    summary: 'List images',
    load: async () => (await import('./commands/images.ts')).imagesCommand,
  },
  build: {
    summary: 'Build an image from a Dockerfile',
    load: async () => (await import('./commands/build.ts')).buildCommand,
  },
  pull: {
    summary: 'Download an image from a registry',
    load: async () => (await import('./commands/pull.ts')).pullCommand,
  },
  push: {
    summary: 'Upload an image to a registry',
    load: async () => (await import('./commands/push.ts')).pushCommand,
  },
  tag: {
    summary: 'Create a tag that refers to an image',
    load: async () => (await import('./commands/tag.ts')).tagCommand,
  },
  scan: {
    summary: 'List the known vulnerabilities of images',
    load: async () => (await import('./commands/supply-chain/scan.ts')).scanCommand,
  },
  search: {
    summary: 'Search a registry for images',
    load: async () => (await import('./commands/registry/search.ts')).searchCommand,
  },
  manifest: {
    summary: 'Read manifests in registries',
    load: async () => (await import('./commands/registry/manifest.ts')).manifestCommand,
  },
  login: {
    summary: 'Log in to a registry',
    load: async () => (await import('./commands/login.ts')).loginCommand,
  },
  logout: {
    summary: 'Log out from a registry',
    load: async () => (await import('./commands/login.ts')).logoutCommand,
  },
  save: {
    summary: 'Save images to an archive',
    load: async () => (await import('./commands/save.ts')).saveCommand,
  },
  load: {
    summary: 'Load images from an archive',
    load: async () => (await import('./commands/load.ts')).loadCommand,
  },
  import: {
    summary: 'Create an image from a file system archive',
    load: async () => (await import('./commands/import.ts')).importCommand,
  },
  'import-docker': {
    summary: 'Move applications from Docker, with their data',
    load: async () => (await import('./commands/import-docker/command.ts')).importDockerCommand,
  },
  history: {
    summary: 'Show the history of an image',
    load: async () => (await import('./commands/history.ts')).historyCommand,
  },
  builder: {
    summary: 'Manage builds: build, prune and more',
    load: async () => (await import('./commands/builder.ts')).builderCommand,
  },
  buildx: {
    summary: 'The same as `builder`, for scripts that use this name',
    load: async () => (await import('./commands/builder.ts')).buildxCommand,
  },
  image: {
    summary: 'Manage images',
    load: async () => (await import('./commands/image.ts')).imageCommand,
  },
  rmi: { summary: 'Remove images', load: async () => (await import('./commands/rmi.ts')).rmiCommand },
  container: {
    summary: 'Manage containers',
    load: async () => (await import('./commands/container.ts')).containerCommand,
  },
  network: {
    summary: 'Manage networks',
    load: async () => (await import('./commands/network.ts')).networkCommand,
  },
  volume: {
    summary: 'Manage volumes',
    load: async () => (await import('./commands/volume.ts')).volumeCommand,
  },
  env: {
    summary: 'Manage the variables of applications',
    load: async () => (await import('./commands/env/env.ts')).envCommand,
  },
  database: {
    summary: 'Add PostgreSQL, MariaDB or Redis to an application',
    load: async () => (await import('./commands/database.ts')).databaseCommand,
  },
  override: {
    summary: 'Manage the compose file that every deployment of an application merges last',
    load: async () => (await import('./commands/override.ts')).overrideCommand,
  },
  git: {
    summary: 'Deploy applications from git repositories',
    load: async () => (await import('./commands/git/git.ts')).gitCommand,
  },
  permit: {
    summary: 'Manage what deployers may use of the host',
    load: async () => (await import('./commands/access/permit.ts')).permitCommand,
  },
  secret: {
    summary: 'Manage secrets',
    load: async () => (await import('./commands/data.ts')).secretCommand,
  },
  config: {
    summary: 'Manage configs',
    load: async () => (await import('./commands/data.ts')).configCommand,
  },
  system: {
    summary: 'Manage this node: df, events, info, prune and more',
    load: async () => (await import('./commands/system.ts')).systemCommand,
  },
  info: {
    summary: 'Show information about this node',
    load: async () => (await import('./commands/info.ts')).infoCommand,
  },
  version: {
    summary: 'Show version information',
    load: async () => (await import('./commands/version.ts')).versionCommand,
  },
  swarm: {
    summary: 'Manage the cluster: init, join, join-token, upgrade, leave and more',
    load: async () => (await import('./commands/swarm.ts')).swarmCommand,
  },
  service: {
    summary: 'Manage services: create, ls, ps, inspect, logs, scale, update, rollback, rebalance, rm',
    load: async () => (await import('./commands/service.ts')).serviceCommand,
  },
  stack: {
    summary: 'Manage applications: deploy, ls, ps, services, rm, config',
    load: async () => (await import('./commands/stack.ts')).stackCommand,
  },
  node: {
    summary: 'Manage the nodes of the cluster: add, ls, ps, inspect, update, promote, demote, rm',
    load: async () => (await import('./commands/node.ts')).nodeCommand,
  },
  user: {
    summary: 'Manage users and their tokens: invite, create, ls, update, rm, token',
    load: async () => (await import('./commands/access/user.ts')).userCommand,
  },
  audit: {
    summary: 'Show who did or was refused what',
    load: async () => (await import('./commands/access/audit.ts')).auditCommand,
  },
  store: {
    summary: 'Manage the replicated store',
    load: async () => (await import('./commands/store.ts')).storeCommand,
  },
  completion: {
    summary: 'Print the completion script for bash, zsh or fish',
    load: async () => (await import('./completion/command.ts')).completionCommand,
  },
  ui: {
    summary: 'Open the web UI',
    load: async () => (await import('./commands/ui.ts')).uiCommand,
  },
  doctor: {
    summary: 'Check this machine and show how to fix what is missing',
    load: async () => (await import('./commands/doctor.ts')).doctorCommand,
  },
  rootless: {
    summary: 'Manage your own daemon, which runs without root',
    load: async () => (await import('./commands/rootless.ts')).rootlessCommand,
  },
  daemon: {
    summary: 'Run the daemon in the foreground',
    load: async () => (await import('./commands/daemon.ts')).daemonCommand,
  },
};
