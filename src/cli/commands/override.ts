import { basename } from 'node:path';
import { changeOverride } from '../../api/overrides.ts';
import { readOverride } from '../../api/revisions.ts';
import { inspectAccess } from '../../api/swarm.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { overrideCharsMax, type OverrideEdit } from '../../model/revisions/override.ts';
import { databasesIn } from '../../spec/print/edit-databases.ts';
import { droppedRoutes } from '../../spec/print/edit-routes.ts';
import { editableDocument } from '../../spec/print/editable-document.ts';
import { text, usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import type { Definition, Parsed } from '../define-command.ts';
import { defineGroup } from '../define-group.ts';
import { readTextInput } from '../open-input.ts';
import { pauseBefore } from '../pause.ts';
import { plainLine } from '../print/plain-text.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { printed, withoutReasons } from '../project-diagnostics.ts';
import { runChange } from '../run-change.ts';
import { defineAppCommand, isAppName } from '../application/app-command.ts';
import { awaitRuns } from '../application/await-runs.ts';
import { showLastLines } from '../application/last-lines.ts';

const show = defineAppCommand(
  'override show',
  async ({ args: [project = ''] }, context) => context.out.write(await storedText(context, project)),
  {
    declare: (command) =>
      command.description('Print the override file of an application').argument('[app]'),
  },
);

const set = defineAppCommand(
  'override set',
  async ({ args: [project = '', file = ''] }, context) => {
    const given = await readTextInput(file, context, {
      what: 'an override file',
      maxBytes: overrideCharsMax,
    });
    if (given.trim() === '')
      throw usage(`the file is empty; to remove the stored one: flotilla override rm ${project}`);
    const stored = await (await context.daemon()).call(readOverride, { project });
    await replaceOverride(context, project, { former: stored.text ?? '', next: given });
  },
  {
    declare: (command) =>
      command
        .description('Replace the override file of an application, and deploy it')
        .argument('[app]')
        .argument('<file>', 'A compose file; - reads standard input'),
  },
);

const rm = defineAppCommand(
  'override rm',
  async ({ args: [project = ''] }, context) =>
    replaceOverride(context, project, { former: await storedText(context, project), next: '' }),
  {
    declare: (command) =>
      command
        .description('Remove the override file of an application, and deploy it without')
        .argument('[app]'),
  },
);

export const overrideCommand: Definition = defineGroup({
  name: 'override',
  about: 'Manage the compose file that every deployment of an application merges last',
  commands: { rm: async () => rm, set: async () => set, show: async () => show },
  aliases: { remove: 'rm' },
});

/** Whether the first argument is an application. A single word without a dot is one, and the host is missing. */
function isNamed({ args }: Parsed): boolean {
  return args.length > 1 || isAppName(args[0]);
}

export const addRouteCommand = (group: 'domain' | 'ingress'): Definition =>
  defineAppCommand(
    `${group} add`,
    async ({ args: [project = '', host = ''], options }, context) => {
      const port = text(options['port']);
      if (port !== null && !(/^[1-9]\d*$/.test(port) && Number(port) <= 65_535))
        throw usage(`--port takes a number from 1 to 65535, not "${port}"`);
      const service = text(options['service']) ?? undefined;
      await editOverride(context, project, {
        kind: 'add-route',
        host,
        service,
        port: port === null ? undefined : Number(port),
      });
      await showLastLines(context, project);
    },
    {
      isNamed,
      declare: (command) =>
        command
          .description(
            'Give an application a domain. It is kept in the override file, so it outlasts pushes',
          )
          .argument('[app]')
          .argument('<host>')
          .option(
            '--service <name>',
            'The service that gets the requests (default: the one with a route or a port)',
          )
          .option(
            '--port <port>',
            'The port in the container (default: the one that the service names)',
          ),
    },
  );

export const removeRouteCommand = (group: 'domain' | 'ingress'): Definition =>
  defineAppCommand(
    `${group} rm`,
    ({ args: [project = '', host = ''] }, context) =>
      editOverride(context, project, { kind: 'remove-route', host }),
    {
      isNamed,
      declare: (command) =>
        command
          .description('Remove a domain from the override file of an application')
          .argument('[app]')
          .argument('<host>'),
    },
  );

async function storedText(context: CliContext, project: string): Promise<string> {
  const client = await context.daemon();
  const stored = await client.call(readOverride, { project });
  if (stored.text !== undefined) return stored.text;
  if ((await client.call(inspectAccess, {})).user?.role === 'viewer')
    throw new AppError({
      code: 'DAEMON_NOT_PERMITTED',
      message: `a viewer may not read the override file of ${project}, because it can have passwords`,
      hint: 'ask an admin, or a deployer of the application',
    });
  throw new AppError({
    code: 'CLUSTER_OVERRIDE_NOT_FOUND',
    message: `${project} has no override file`,
    hint: `to give it one: flotilla override set ${project} FILE`,
  });
}

/** First names the domains and databases that would go, because other commands have put them into the file. */
async function replaceOverride(
  context: CliContext,
  project: string,
  { former, next }: Readonly<Record<'former' | 'next', string>>,
): Promise<void> {
  const dropped = [
    ...new Set(droppedRoutes(former, next).map((one) => `the domain ${one.host}`)),
    ...databasesIn(former).flatMap((one) =>
      databasesIn(next).includes(one) ? [] : `the ${one} database`,
    ),
  ];
  // The server refuses a file with errors.
  if (dropped.length > 0 && editableDocument(next).errors.length === 0) {
    await context.err.write(
      `warning: the override file of ${project} loses ${plainLine(dropped.join(' and '))}\n`,
    );
    if (context.err.isTty) await pauseBefore(context, 'The change');
  }
  await editOverride(context, project, { kind: 'replace', text: next });
}

export async function editOverride(
  context: CliContext,
  project: string,
  body: OverrideEdit,
): Promise<void> {
  const client = await context.daemon();
  await awaitRuns(context, project);
  let diagnostics: Diagnostic[] = [];
  try {
    await runChange({
      context,
      printer: progressPrinter(context, printModes(context, {}), 'up'),
      call: async function* (signal) {
        for await (const one of client.events(changeOverride, { project, body }, signal)) {
          if (one.kind === 'change') yield one.event;
          // Each list has the earlier findings, too. NOTE: they come from the loader of this program.
          else if (one.kind === 'diagnostics')
            diagnostics = (one.diagnostics as Diagnostic[]).map(withoutDirectory);
        }
      },
    });
  } catch (error) {
    const areListed = diagnostics.some((one) => one.severity === 'error');
    throw areListed && isAppError(error) && error.reasons.length > 0 ? withoutReasons(error) : error;
  } finally {
    if (diagnostics.length > 0)
      await context.err.write(await printed(context, { diagnostics, sources: {} }));
  }
}

/** The directories of the files are the server's own. */
function withoutDirectory(one: Diagnostic): Diagnostic {
  return one.file === undefined ? one : { ...one, file: basename(one.file) };
}
