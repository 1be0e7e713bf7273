import type { Command } from 'commander';

export function repositoryFlags(command: Command): Command {
  return addressFlags(
    command.option('--storage <name>', 'Stored repository; see `flotilla backup storage ls`'),
  );
}

export function addressFlags(command: Command): Command {
  return command
    .option(
      '-r, --repo <repository>',
      'Restic repository; a path is one on the nodes (default: $RESTIC_REPOSITORY)',
    )
    .option(
      '--password-file <file>',
      'File with its password (default: $RESTIC_PASSWORD_FILE, or the value of $RESTIC_PASSWORD)',
    );
}

export const initHelp = 'Create the repository if it does not exist';

export function backupFlags(command: Command): Command {
  return command
    .option('--stop', 'Stop the containers during the upload, instead of pausing them for a still copy')
    .option(
      '--max-pause <duration>',
      'Cancel the backup when the containers have been stopped for this long, such as 10m',
    )
    .option('--init', initHelp);
}
