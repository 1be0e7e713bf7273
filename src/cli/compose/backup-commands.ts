import type { Command } from 'commander';
import { backupFlags, repositoryFlags } from '../commands/backups/flags.ts';
import type { CliContext } from '../context.ts';
import { collectText } from '../filters.ts';
import type { ComposeFlags } from './flags.ts';

export function addBackupCommands(
  program: Command,
  context: CliContext,
  flags: () => ComposeFlags,
): void {
  const add = (name: 'backup' | 'backups' | 'restore', about: string): Command =>
    repositoryFlags(program.command(name).description(about)).action(
      async (options: Record<string, unknown>) =>
        (await import('./backup.ts'))[name](context, flags(), options),
    );
  backupFlags(
    add('backup', "Back up the application's data, revision and variables with restic"),
  ).option('--all-images', 'Also save the images that come from registries');
  add('backups', 'List the backups of the application').option(
    '--format <format>',
    'table or json',
    'table',
  );
  add('restore', 'Restore the application from a backup, and keep its present data under other names')
    .option(
      '--from <application>',
      'Make a copy of another application, without its ports, routes and schedules',
    )
    .option('--isolated', 'With --from: allow the copy no outgoing traffic')
    .option('--data-only', 'Restore only the data, into the revision that is deployed')
    .option(
      '--load <[volume=]command>',
      'Read a dump with this shell command instead of the saved one',
      collectText,
    )
    .option('--snapshot <id>', 'Backup to restore (default: the last one)')
    .option(
      '--at <time>',
      'Restore the last backup from before this time, such as "2026-03-01 14:30", or 20m for 20 minutes ago',
    )
    .option(
      '--give-up',
      'Restore nothing, and stop trying to undo an earlier restore that keeps failing',
    );
}
