import { databaseKinds } from '../../model/revisions/override.ts';
import { text, wordOf } from '../compose/options.ts';
import type { Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';
import { editOverride } from './override.ts';
import { defineAppCommand } from '../application/app-command.ts';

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

export const databaseCommand: Definition = defineGroup({
  name: 'database',
  about: 'Add PostgreSQL, MariaDB or Redis to an application',
  commands: { add: async () => add, rm: async () => rm },
  aliases: { remove: 'rm' },
});
