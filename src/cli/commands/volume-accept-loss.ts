import { acceptVolumeLoss } from '../../api/standby.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';

export const volumeAcceptLossCommand: Definition = defineCommand('volume accept-loss', run, (command) =>
  command
    .description(
      'Confirm that a volume was emptied on purpose, and give up the data in its standby copy',
    )
    .argument('<volume>'),
);

async function run({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(acceptVolumeLoss, { name });
  await context.out.write(`${name}\n`);
}
