import { databaseKinds } from '../../model/revisions/override.ts';
import { text, wordOf } from '../compose/options.ts';
import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';
import { editOverride } from './override.ts';
import { defineAppCommand } from '../application/app-command.ts';
import { restoreProject } from '../../api/app-backups.ts';
import { resetDatabase, upgradeDatabase } from '../../api/databases.ts';
import { awaitRuns } from '../application/await-runs.ts';
import { repositoryFlags } from './backups/flags.ts';
import { followRestore } from './backups/follow-restore.ts';
import { followData, repositoryOf } from './backups/volume-data.ts';

const add = defineAppCommand(
  'database add',
  ({ args: [project = '', kind = ''], options }, context) =>
    editOverride(context, project, {
      kind: 'add-database',
      database: wordOf('database add', kind, databaseKinds),
      service: text(options['service']) ?? undefined,
    }),
  {
    declare: (command) =>
      command
        .description(
          'Give an application a database. It is kept in the override file, so it outlasts pushes',
        )
        .argument('[app]')
        .argument('<kind>', databaseKinds.join(', '))
        .option('--service <name>', 'The service that connects to it (default: the one that is built)'),
  },
);

const rm = defineAppCommand(
  'database rm',
  ({ args: [project = '', kind = ''] }, context) =>
    editOverride(context, project, {
      kind: 'remove-database',
      database: wordOf('database rm', kind, databaseKinds),
    }),
  {
    declare: (command) =>
      command
        .description('Remove a database from the override file of an application. Its volume stays')
        .argument('[app]')
        .argument('<kind>', databaseKinds.join(', ')),
  },
);

const upgrade = defineAppCommand(
  'database upgrade',
  async ({ args: [project = '', kind], options }, context) => {
    const body = {
      ...(await repositoryOf(options, context)),
      database: kind === undefined ? undefined : wordOf('database upgrade', kind, databaseKinds),
      to: text(options['to']) ?? undefined,
    };
    await awaitRuns(context, project);
    await followRestore(context, {
      call: (client, signal) => client.events(upgradeDatabase, { project, body }, signal),
      cancel: (client, signal) =>
        client.events(restoreProject, { project, body: { isToCancel: true } }, signal),
      id: `Application ${project}`,
      subject: project,
      unknown: `to see which version runs: flotilla app history -p ${project}`,
      isUpgrade: true,
    });
  },
  {
    declare: (command) =>
      repositoryFlags(
        command
          .description(
            'Move an added database to the newest image of its version, or to a later version',
          )
          .argument('[app]')
          .argument('[kind]', `${databaseKinds.join(', ')} (default: the service db)`)
          .option(
            '--to <version>',
            'The version, such as 18. For PostgreSQL, the site is closed meanwhile',
          ),
      ),
    isNamed: ({ args }) => args.length > 1 || databaseKinds.every((one) => one !== args[0]),
  },
);

const reset = defineAppCommand(
  'database reset',
  ({ args: [project = ''] }, context) =>
    followData(context, 'reset', (client, signal) => client.events(resetDatabase, { project }, signal)),
  {
    declare: (command) =>
      command
        .description(
          'Start over with an added database whose first start has failed. Its files are set aside',
        )
        .argument('[app]'),
  },
);

export const databaseCommand: Definition = defineGroup({
  name: 'database',
  about: 'Add PostgreSQL, MariaDB or Redis to an application, and upgrade it',
  commands: {
    add: async () => add,
    upgrade: async () => upgrade,
    reset: async () => reset,
    rm: async () => rm,
  },
  aliases: { remove: 'rm' },
});
