import {
  listReceivers,
  putReceiver,
  receiverSettings,
  removeReceiver,
  testReceiver,
} from '../../api/notifications.ts';
import { counted } from '../../base/units.ts';
import { receiverTypes } from '../../model/problems/notifications.ts';
import { formatFlag, text, wordOf } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';
import { collectText } from '../filters.ts';
import { readTextInput } from '../open-input.ts';
import { listText } from '../print/rows.ts';
import { callUpdating, listIfGiven, resetFlag, resetsOf } from '../reset-flag.ts';
import { forShell } from '../application/hints.ts';

const add = defineCommand('notify add', runAdd, (command) =>
  resetFlag(command, receiverSettings)
    .description(
      'Add a receiver of notifications, or change one. A change keeps the settings that it does not name',
    )
    .argument('<name>')
    .argument('<url>', 'An http(s) or smtp(s) URL; - reads it from standard input')
    .option('--type <type>', `${receiverTypes.join(', ')} (default: by the URL)`)
    .option('-p, --app <application>', 'Only this application; can be repeated', collectText)
    .option('--severity <severity>', 'critical leaves out warnings (default: warning)')
    .option('--releases', 'Also send a message for each deployment')
    .option('--to <address>', 'Where e-mail goes; can be repeated', collectText)
    .option('--from <address>', 'The sender of e-mail (default: the user in the URL)')
    .option('--certificate <file>', 'Trust this certificate of the mail server, or of its authority'),
);

const ls = defineCommand('notify ls', runLs, (command) =>
  command.description('List the receivers of notifications').option(...formatFlag),
);

const test = defineCommand('notify test', runTest, (command) =>
  command.description('Send a test message to a receiver').argument('<name>'),
);

const rm = defineCommand('notify rm', runRm, (command) =>
  command.description('Remove a receiver').argument('<name>'),
);

export const notifyCommand: Definition = defineGroup({
  name: 'notify',
  about: 'Manage where notifications about problems go',
  commands: {
    add: async () => add,
    ls: async () => ls,
    rm: async () => rm,
    test: async () => test,
  },
  aliases: { list: 'ls', remove: 'rm' },
});

async function runAdd(
  { args: [name = '', url = ''], options }: Parsed,
  context: CliContext,
): Promise<void> {
  const file = text(options['certificate']);
  const body = {
    type: wordOf('--type', options['type'], receiverTypes),
    severity: wordOf('--severity', options['severity'], ['warning', 'critical']),
    projects: listIfGiven(options['app']),
    withReleases: options['releases'] === true || undefined,
    to: listIfGiven(options['to']),
    from: text(options['from']) ?? undefined,
    certificate:
      file === null
        ? undefined
        : await readTextInput(file, context, { what: 'a certificate', maxBytes: 32_768 }),
    url:
      url === '-' ? (await readTextInput('-', context, { what: 'a URL', maxBytes: 4096 })).trim() : url,
  };
  const client = await context.daemon();
  const { type, secret } = await callUpdating(context, resetsOf(options, receiverSettings), (update) =>
    client.call(putReceiver, { name, body, ...update }),
  );
  await context.out.write(
    forShell(context, `Added ${name} (${type}). Try it: flotilla notify test ${name}\n`),
  );
  if (secret !== undefined)
    await context.out.write(`Its requests are signed with this secret: ${secret}\n`);
}

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const receivers = await (await context.daemon()).call(listReceivers, {});
  const columns = {
    Name: 'NAME',
    Type: 'TYPE',
    Target: 'TARGET',
    Applications: 'APPLICATIONS',
    Gets: 'GETS',
    State: 'STATE',
  };
  const rows = receivers.map(
    ({ name, type, target, projects, severity, withReleases, waiting, failure }) => ({
      Name: name,
      Type: type,
      Target: target,
      Applications: projects.join(', ') || 'all',
      Gets:
        type === 'heartbeat'
          ? 'a request every minute'
          : `${severity === 'critical' ? 'critical problems' : 'problems'}${withReleases ? ', releases' : ''}`,
      State: `${failure ?? 'ok'}${waiting === 0 ? '' : ` (${counted(waiting, 'message')} waiting)`}`,
    }),
  );
  await context.out.write(listText(options, { columns, rows }));
}

async function runTest({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(testReceiver, { name });
  await context.out.write(`${name} has accepted the test\n`);
}

async function runRm({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(removeReceiver, { name });
  await context.out.write(`${name}\n`);
}
