import { readAudit } from '../../../api/users.ts';
import { type AuditEntry, auditOutcomes } from '../../../model/access/audit.ts';
import { formatFlag, text, timeFlag, wholeNumber, wordOf } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { listText, type Row } from '../../print/rows.ts';

export const auditCommand: Definition = defineCommand('audit', runAudit, (command) =>
  command
    .description(
      'Show who did or was refused what, when and from where. The log begins with the first user or policy for images',
    )
    .option('--user <name>', 'Only entries of this user')
    .option('-p, --project <name>', 'Only entries of this project')
    .option('--action <text>', 'Only actions that contain this text, such as exec')
    .option('--outcome <outcome>', `Only entries with this outcome: ${auditOutcomes.join(', ')}`)
    .option('--since <string>', 'Only entries since a timestamp, or a time ago ("42m")')
    .option('--until <string>', 'Only entries until a timestamp, or a time ago')
    .option('-n, --tail <number>', 'Only the last entries')
    .option(...formatFlag),
);

const columns = {
  Time: 'TIME',
  User: 'USER',
  Token: 'TOKEN',
  From: 'FROM',
  Node: 'NODE',
  Action: 'ACTION',
  Project: 'PROJECT',
  Target: 'TARGET',
  Outcome: 'OUTCOME',
  Detail: 'DETAIL',
};

async function runAudit({ options }: Parsed, context: CliContext): Promise<void> {
  const outcome = wordOf('--outcome', options['outcome'], auditOutcomes);
  const filter = {
    user: text(options['user']) ?? undefined,
    project: text(options['project']) ?? undefined,
    action: text(options['action']) ?? undefined,
    outcome,
    sinceMs: timeFlag('--since', options['since'], context.nowMs()) ?? undefined,
    untilMs: timeFlag('--until', options['until'], context.nowMs()) ?? undefined,
    tail: wholeNumber('--tail', options['tail']) ?? undefined,
  };
  const rows: Row[] = [];
  for await (const entry of (await context.daemon()).events(readAudit, filter)) rows.push(rowOf(entry));
  const shown = Object.keys(columns).filter((one) => one !== 'Token');
  await context.out.write(listText(options, { columns, shown, rows }));
}

function rowOf(entry: AuditEntry): Row {
  return {
    Time: new Date(entry.timeMs).toISOString(),
    User: entry.user,
    Token: entry.token ?? '',
    From: entry.from,
    Node: entry.node,
    Action: entry.action,
    Project: entry.project ?? '',
    Target: entry.target ?? '',
    Outcome: entry.outcome,
    Detail: entry.detail ?? '',
  };
}
