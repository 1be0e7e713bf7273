import { acceptVolumeLoss } from '../../api/standby.ts';
import { volumeNameIn } from '../volume-name.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';

export const volumeAcceptLossCommand: Definition = defineCommand('volume accept-loss', run, (command) =>
  command
    .description(
      'Give up the standby copy of an emptied volume, or the writes that a path has lost in a failover',
    )
    .argument('<volume>'),
);

async function run({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(acceptVolumeLoss, { name: await volumeNameIn(context, name) });
  await context.out.write(`${name}\n`);
}
