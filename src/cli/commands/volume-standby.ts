import { applicationOf, withApplication } from '../application/application.ts';
import { usage } from '../compose/options.ts';
import { defineCommand, type Definition } from '../define-command.ts';
import { given } from './backups/volume-data.ts';
import { editOverride } from './override.ts';

export const volumeStandbyCommand: Definition = defineCommand(
  'volume standby',
  async ({ options }, context) => {
    const keys = given(options, {
      every: 'every',
      max_pause: 'maxPause',
      failover: 'failover',
      failover_after: 'failoverAfter',
    });
    const isOff = options['off'] === true;
    if (isOff && Object.keys(keys).length > 0) throw usage('--off takes no settings for the copies');
    const project = await applicationOf(context, options);
    await editOverride(context, project, { kind: 'set-standby', keys: isOff ? null : keys });
  },
  (command) =>
    withApplication(command)
      .description(
        "Keep a copy of all of an application's data on a second node. Settings that you omit stay",
      )
      .option('--every <duration>', 'The time between two copies (at first: 1m)')
      .option('--max-pause <duration>', 'The longest pause of the containers for a copy (at first: 2s)')
      .option('--failover <way>', 'auto: the copy takes over without a command (at first: manual)')
      .option(
        '--failover-after <duration>',
        'With auto: for how long the node must be down (at first: 5m)',
      )
      .option('--off', 'End the copies that the override file asks for'),
);
