import { removeKeptPath } from '../../api/app-backups.ts';
import { removeVolume } from '../../api/volumes.ts';
import { isAppError } from '../../base/app-error.ts';
import { isKeptPath } from '../../model/data/data-hold.ts';
import type { CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';

export const volumeRmCommand: Definition = defineCommand('volume rm', runVolumeRm, (command) =>
  command
    .description('Remove one or more volumes, with their data')
    .argument('<volume...>')
    .option('-f, --force', 'Do not error if the volume does not exist'),
);

async function runVolumeRm({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  await eachName(context, names, async (name) => {
    try {
      await (isKeptPath(name)
        ? client.call(removeKeptPath, { body: { name } })
        : client.call(removeVolume, { name }));
    } catch (error) {
      if (options['force'] !== true || !isAppError(error, 'DAEMON_VOLUME_NOT_FOUND')) throw error;
    }
    context.out.write(`${name}\n`);
  });
}
