import { type Belonging, listBelongings, removeApplication } from '../../api/projects.ts';
import { defineAppCommand } from '../application/app-command.ts';
import { forShell } from '../application/hints.ts';
import { nameTarget } from '../application/name-target.ts';
import { type CliContext, ExitWith } from '../context.ts';
import type { Definition, Parsed } from '../define-command.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { plainLine } from '../print/plain-text.ts';
import { confirm } from '../prompt.ts';
import { runChange } from '../run-change.ts';

export const appRmCommand: Definition = defineAppCommand('app rm', run, {
  declare: (command) =>
    command
      .description('Remove an application with all that it has left. Its data is kept for a week')
      .argument('[app]')
      .option('--dry-run', 'Only list what would be removed')
      .option('-f, --force', 'Do not ask for confirmation'),
});

async function run({ args: [project = ''], options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const all = await client.call(listBelongings, { project });
  await nameTarget(context);
  await context.out.write(
    section(
      'Removed at once:',
      all.filter((one) => !one.isKept),
    ) +
      section(
        'Kept for a week:',
        all.filter((one) => one.isKept),
      ) +
      "Its backups are not removed, and neither are the server's own files that it mounts.\n",
  );
  if (options['dryRun'] === true) return;
  if (options['force'] !== true && !(await confirm(context, `Remove ${project}? [y/N] `)))
    throw new ExitWith(1);
  await runChange({
    context,
    printer: progressPrinter(context, printModes(context, {}), 'down'),
    call: (signal) => client.events(removeApplication, { project }, signal),
  });
  await context.out.write(`Removed ${project}.\n`);
  if (all.some((one) => one.isKept))
    await context.err.write(
      forShell(
        context,
        'To get it back within a week, run `flotilla deploy`, and add its domains, databases and volumes again. ' +
          'Each new volume then names the command that puts its data back.\n',
      ),
    );
}

function section(title: string, some: readonly Belonging[]): string {
  const lines = some.map(({ kind, names }) => `  ${plainLine(`${kind}: ${names.join(', ')}`)}\n`);
  return lines.length === 0 ? '' : `${title}\n${lines.join('')}`;
}
