import { volumeNameIn } from '../volume-name.ts';
import { planPromotion, promoteVolume } from '../../api/standby.ts';
import { AppError } from '../../base/app-error.ts';
import { ageText, silentWriterText, type StandbyStatus } from '../../model/standby/standby.ts';
import { type CliContext, ExitWith } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { confirm } from '../prompt.ts';
import { followData } from './backups/volume-data.ts';
import { forShell } from '../application/hints.ts';
import { isNewWarning } from '../warn-once.ts';

export const volumePromoteCommand: Definition = defineCommand('volume promote', runPromote, (command) =>
  command
    .description(
      'Start the services of a volume on its standby copy, without the writes since that copy',
    )
    .argument('<volume>')
    .option('-y, --yes', 'Do not ask for confirmation'),
);

async function runPromote({ args: [given = ''], options }: Parsed, context: CliContext): Promise<void> {
  const name = await volumeNameIn(context, given);
  const daemon = await context.daemon();
  const { standby, nowMs, warning } = await daemon.call(planPromotion, { name });
  await context.err.write(forShell(context, `${consequences(standby, nowMs, warning).join('\n')}\n`));
  // Mark the warning as printed, because the promotion sends it again.
  if (warning !== undefined) isNewWarning(context, warning);
  if (options['yes'] !== true) {
    if (!context.stdin.isTTY)
      throw new AppError({
        code: 'CLI_USAGE',
        message: 'there is no terminal to confirm the promotion',
        hint: `flotilla volume promote --yes ${name}`,
      });
    const question = 'Promote the copy? [y/N] ';
    if (!(await confirm(context, question))) throw new ExitWith(1);
    // The node may have been lost while the question was open.
    const { warning: late = warning } = await daemon.call(planPromotion, { name });
    if (late !== warning && !(await confirm(context, `${late}\n${question}`))) throw new ExitWith(1);
  }
  await followData(context, 'promote', (client, signal) =>
    client.events(promoteVolume, { name }, signal),
  );
}

function consequences(standby: StandbyStatus, nowMs: number, warning: string | undefined): string[] {
  const { volume, volumes, node, from, isFromUp, failover } = standby;
  const timeMs = standby.timeMs ?? nowMs;
  const others = volumes.filter((one) => one !== volume);
  const lines = [
    `The standby copy of ${volume} on ${node} is ${ageText(nowMs - timeMs)} old (${new Date(timeMs).toISOString()}).`,
    'The services continue without everything that was written after that time.',
    ...(standby.isBeforeRestore
      ? ['A backup was restored after that time. The copy has the files from before that restore.']
      : []),
    ...(others.length === 0 ? [] : [`These volumes are promoted with it: ${others.join(', ')}.`]),
  ];
  if (warning !== undefined) return [...lines, warning];
  if (from === null || (isFromUp && standby.isEmptied === true)) return lines;
  if (isFromUp)
    return [
      ...lines,
      `${from} is up. To change the node without any loss: flotilla volume move ${volume} ${node}`,
    ];
  return [
    ...lines,
    failover === 'auto'
      ? `The services wait until ${from} must have stopped them: up to two and a half minutes after its last contact.`
      : // A leader of version 0.3 sends no warning.
        silentWriterText(from),
  ];
}
