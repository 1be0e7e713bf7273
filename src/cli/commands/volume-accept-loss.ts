import { acceptVolumeLoss } from '../../api/standby.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';

export const volumeAcceptLossCommand: Definition = defineCommand('volume accept-loss', run, (command) =>
  command
    .description(
      'End the report of a failover, or give up the standby copy of a volume that was emptied on purpose',
    )
    .argument('<volume>'),
);

async function run({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(acceptVolumeLoss, { name });
  await context.out.write(`${name}\n`);
}
