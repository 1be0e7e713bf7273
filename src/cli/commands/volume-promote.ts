import { planPromotion, promoteVolume } from '../../api/standby.ts';
import { AppError } from '../../base/app-error.ts';
import { ageText, type StandbyStatus } from '../../model/standby/standby.ts';
import { type CliContext, ExitWith } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { confirm } from '../prompt.ts';
import { followData } from './backups/volume-data.ts';

export const volumePromoteCommand: Definition = defineCommand('volume promote', runPromote, (command) =>
  command
    .description(
      'Start the services of a volume on its standby copy, without the writes since that copy',
    )
    .argument('<volume>')
    .option('-y, --yes', 'Do not ask for confirmation'),
);

async function runPromote({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const { standby, nowMs } = await (await context.daemon()).call(planPromotion, { name });
  await context.err.write(`${consequences(standby, nowMs).join('\n')}\n`);
  if (options['yes'] !== true) {
    if (!context.stdin.isTTY)
      throw new AppError({
        code: 'CLI_USAGE',
        message: 'there is no terminal to confirm the promotion',
        hint: `flotilla volume promote --yes ${name}`,
      });
    if (!(await confirm(context, 'Promote the copy? [y/N] '))) throw new ExitWith(1);
  }
  await followData(context, 'promote', (client, signal) =>
    client.events(promoteVolume, { name }, signal),
  );
}

function consequences(standby: StandbyStatus, nowMs: number): string[] {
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
  if (from === null || (isFromUp && standby.isEmptied === true)) return lines;
  if (isFromUp)
    return [
      ...lines,
      `${from} is up. To change the node without any loss: flotilla volume move ${volume} ${node}`,
    ];
  return failover === 'auto'
    ? lines
    : [
        ...lines,
        `If ${from} is only cut off, its containers keep writing there until it has contact again.`,
      ];
}
