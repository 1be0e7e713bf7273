import { silenceApplication, silenceNode } from '../../api/status.ts';
import { durationMs as durationMsOf } from '../../base/duration.ts';
import { silenceDaysMax } from '../../model/problems/silences.ts';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { plainLine } from '../print/plain-text.ts';
import { spanOf } from '../print/status-text.ts';

export const silenceCommand: Definition = defineCommand('silence', run, (command) =>
  command
    .description(
      'Send no notifications about an application or a node for a time, such as 30m, or end that',
    )
    .argument('<name>')
    .argument('<duration|off>')
    .option('--node', 'The name is that of a node'),
);

async function run(
  { args: [name = '', time = ''], options }: Parsed,
  context: CliContext,
): Promise<void> {
  const durationMs = time === 'off' ? 0 : durationMsOf(time);
  if (durationMs === null || durationMs < 0 || durationMs > silenceDaysMax * 86_400_000)
    throw usage(
      `a silence takes a duration of up to ${silenceDaysMax} days, or off, not "${time}"`,
      'write for example 30m, 2h or 1d',
    );
  const client = await context.daemon();
  const body = { durationMs };
  const made = await (options['node'] === true
    ? client.call(silenceNode, { node: name, body })
    : client.call(silenceApplication, { project: name, body }));
  const state = durationMs === 0 ? 'is not silenced' : `is silenced for ${spanOf(durationMs)}`;
  await context.out.write(`${plainLine(`The ${made.type} ${made.name} ${state}.`)}\n`);
}
