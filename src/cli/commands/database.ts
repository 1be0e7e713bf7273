import { databaseKinds } from '../../model/revisions/override.ts';
import { text, wordOf } from '../compose/options.ts';
import { defineCommand, type Definition } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';
import { editOverride } from './override.ts';

const add = defineCommand(
  'database add',
  ({ args: [project = '', kind = ''], options }, context) =>
    editOverride(context, project, {
      kind: 'add-database',
      database: wordOf('database add', kind, databaseKinds),
      service: text(options['service']) ?? undefined,
    }),
  (command) =>
    command
      .description(
        'Give an application a database. It is kept in the override file, so it outlasts pushes',
      )
      .argument('<app>')
      .argument('<kind>', databaseKinds.join(', '))
      .option('--service <name>', 'The service that connects to it (default: the one that is built)'),
);

export const databaseCommand: Definition = defineGroup({
  name: 'database',
  about: 'Add PostgreSQL, MariaDB or Redis to an application',
  commands: { add: async () => add },
});
