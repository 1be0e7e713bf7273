import { applicationOf, withApplication } from '../application/application.ts';
import { text } from '../compose/options.ts';
import { defineCommand, type Definition } from '../define-command.ts';
import { editOverride } from './override.ts';

export const volumeAddCommand: Definition = defineCommand(
  'volume add',
  async ({ args: paths, options }, context) =>
    editOverride(context, await applicationOf(context, options), {
      kind: 'add-volume',
      paths,
      service: text(options['service']) ?? undefined,
    }),
  (command) =>
    withApplication(command)
      .description(
        "Turn a directory of an application's container into a volume, with its files and its owner",
      )
      .argument('<path...>', 'The directories in the container, such as /app/uploads')
      .option('--service <name>', 'The service that writes there (default: the one that is built)'),
);
