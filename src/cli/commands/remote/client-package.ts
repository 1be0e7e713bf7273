import { isClientOnly, packagingFile } from '../../../os/programs/packaging.ts';
import { usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { openInput } from '../../open-input.ts';
import { stayLocal } from '../../remote/stay-local.ts';

export const clientCommand: Definition = defineCommand('system client', run, (command) =>
  command.description("Write this installation's npm package of the command alone to standard output"),
);

async function run(_: Parsed, context: CliContext): Promise<void> {
  const hint = 'ssh SERVER flotilla system client >client.tgz && npm install --global ./client.tgz';
  if (isClientOnly()) throw usage('only a complete installation has the package', hint);
  if (context.out.isTty) throw usage('the package is an archive, so redirect it to a file', hint);
  stayLocal(['system client'], context);
  for await (const chunk of openInput(packagingFile('../dist/client.tar.gz'), context))
    await context.out.write(chunk);
}
