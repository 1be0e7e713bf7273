import { removeKeptPath } from '../../api/app-backups.ts';
import { removeVolume } from '../../api/volumes.ts';
import { isAppError } from '../../base/app-error.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import { volumeNameIn } from '../volume-name.ts';
import { noteIgnoredLink } from '../application/server.ts';
import type { CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { confirmMachine } from '../remote/forgotten-context.ts';

export const volumeRmCommand: Definition = defineCommand('volume rm', runVolumeRm, (command) =>
  command
    .description('Remove one or more volumes, with their data')
    .argument('<volume...>')
    .option('-f, --force', 'Do not error if the volume does not exist')
    .option('--renew', 'Start the broken or lost replica that has this volume again, with an empty one'),
);

async function runVolumeRm({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const isRenewed = options['renew'] === true;
  const isLinkIgnored = await noteIgnoredLink(context);
  if (options['force'] !== true)
    await confirmMachine(context, `Delete ${names.join(', ')}`, { isLinkIgnored });
  await eachName(context, names, async (name) => {
    const path = await volumeNameIn(context, name);
    try {
      await (isPathVolume(path) && !isRenewed
        ? client.call(removeKeptPath, { body: { name: path } })
        : client.call(removeVolume, { name, ...(isRenewed && { renew: true }) }));
    } catch (error) {
      if (options['force'] !== true || !isAppError(error, 'DAEMON_VOLUME_NOT_FOUND')) throw error;
    }
    context.out.write(`${name}\n`);
  });
}
