import { endMaintenance, maintenanceSettings, startMaintenance } from '../../../api/ingress.ts';
import { AppError } from '../../../base/app-error.ts';
import { proxyProblemText } from '../../../model/ingress/routes.ts';
import { usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import type { Definition, Parsed } from '../../define-command.ts';
import { collectText } from '../../filters.ts';
import { plainLine } from '../../print/plain-text.ts';
import { callUpdating, listIfGiven, resetFlag, resetsOf } from '../../reset-flag.ts';
import { defineAppCommand } from '../../application/app-command.ts';

export const ingressMaintenanceCommand: Definition = defineAppCommand('ingress maintenance', run, {
  declare: (command) =>
    resetFlag(command, maintenanceSettings)
      .description('Switch the maintenance page of an application on or off')
      .argument('<on|off>')
      .argument('[app]')
      .option('--allow <subnet>', 'Still let this address or subnet in; can be repeated', collectText),
});

async function run(
  { args: [state, project = ''], options }: Parsed,
  context: CliContext,
): Promise<void> {
  const given = listIfGiven(options['allow']);
  const reset = resetsOf(options, maintenanceSettings);
  if (state !== 'on' && state !== 'off')
    throw usage(`write on or off before the application, not "${state}"`);
  if (state === 'off' && (given !== undefined || reset.length > 0))
    throw usage(`--${given === undefined ? 'reset' : 'allow'} only applies to \`maintenance on\``);
  const client = await context.daemon();
  const { problems, allow = given ?? [] } = await (state === 'on'
    ? callUpdating(context, reset, (update) =>
        client.call(startMaintenance, { project, body: { allow: given }, ...update }),
      )
    : client.call(endMaintenance, { project }).then((ended) => ({ ...ended, allow: [] })));
  if (problems.length > 0)
    throw new AppError({
      code: 'INGRESS_PROXY_FAILED',
      message:
        `maintenance is ${state} for ${project}, but not every node has switched yet: ` +
        plainLine(problems.map(proxyProblemText).join('; ')),
      hint: 'they switch as soon as they can; run the command again to check that',
    });
  const except = allow.length === 0 ? '' : `, except to ${allow.join(', ')}`;
  await context.out.write(
    state === 'on'
      ? `${project} shows its maintenance page${except}.\n`
      : `${project} is not in maintenance.\n`,
  );
}
