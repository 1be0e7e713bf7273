import type { Command } from 'commander';
import { addPermits, listPermits, removePermits } from '../../../api/permits.ts';
import { formatFlag } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import type { Definition, Parsed } from '../../define-command.ts';
import { defineGroup, verb } from '../../define-group.ts';
import { listText } from '../../print/rows.ts';

const withPermits = (command: Command): Command => command.argument('<project>').argument('<permit...>');

export const permitCommand: Definition = defineGroup({
  name: 'permit',
  about: 'Manage what deployers may use of the host and of other projects',
  commands: {
    ...verb(
      'permit add',
      "Permit a project's deployers to use something, such as path=/srv/data or capability=NET_ADMIN",
      add,
      withPermits,
    ),
    ...verb('permit ls', 'List permits', list, (command) =>
      command.argument('[project]').option(...formatFlag),
    ),
    ...verb('permit rm', 'Withdraw permits', remove, withPermits),
  },
  aliases: { list: 'ls', remove: 'rm' },
});

async function add({ args: [project = '', ...permits] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(addPermits, { project, permits });
  await context.out.write(permits.map((one) => `${one}\n`).join(''));
}

async function remove({ args: [project = '', ...permits] }: Parsed, context: CliContext): Promise<void> {
  const { stillUsedBy } = await (await context.daemon()).call(removePermits, { project, permits });
  await context.out.write(permits.map((one) => `${one}\n`).join(''));
  if (stillUsedBy.length > 0)
    await context.err.write(
      `warning: these services keep more than the permits allow, ` +
        `until they are deployed again: ${stillUsedBy.join(', ')}\n`,
    );
}

async function list({ args: [project], options }: Parsed, context: CliContext): Promise<void> {
  const found = await (await context.daemon()).call(listPermits, { project });
  const rows = found.flatMap((one) => one.permits.map((Permit) => ({ Project: one.project, Permit })));
  const columns = { Project: 'PROJECT', Permit: 'PERMIT' };
  await context.out.write(listText(options, { columns, rows }));
}
