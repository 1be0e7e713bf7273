import { isWithin } from '../base/absolute-path.ts';
import type { Project } from '../model/project.ts';
import { migrationsIn, scriptsOf } from './doubts.ts';
import { withCalledScripts } from './node-project.ts';
import { type Folder, folderBelow, type GenerateOptions } from './recipe.ts';

const migrating = /migrat|(?:alembic|db)\b.*\bupgrade|(?:db|kit)\W+push/i;
/** What a script or a supervisor starts is not known. */
const script =
  /\.(?:ba)?sh\b|entrypoint|\b(?:make|supervisord|honcho|foreman)\b|^(?:(?:ba)?sh +)?\S*\/[\w-]+(?: |$)/m;

/** Warns of migrations that a repository's own compose files don't run. `topDir`: the path of `top`. */
export function unrunMigrations(
  { name: app, services }: Project,
  { top, topDir }: { readonly top: Folder; readonly topDir: string },
  { migrateCommand, suggest }: GenerateOptions,
): string[] {
  if (migrateCommand === 'none' || /migrat|initdb\.d/i.test(JSON.stringify(services))) return [];
  const byContext = new Map<string, ReturnType<typeof migrationsIn>>();
  const all = Object.entries(services).map(([name, service]) => {
    const { context = '', dockerfile = 'Dockerfile', dockerfile_inline: inline } = service.build ?? {};
    const folder = isWithin(topDir, context)
      ? folderBelow(top, `./${context.slice(topDir.length + 1) || '.'}`)
      : null;
    const steps = (inline ?? folder?.text(dockerfile) ?? '').replaceAll('\\\n', ' ');
    const starts = [
      ...[service, ...(service.pre_start ?? []), ...(service.post_start ?? [])].map(
        (one) => one.command,
      ),
      service.entrypoint,
      ...(steps.match(/(?<=^(?:CMD|ENTRYPOINT) ).*/gim) ?? []),
    ].map((one) =>
      String(one ?? '')
        .replace(/["[\], ]+/g, ' ')
        .trim(),
    );
    const lines = withCalledScripts(starts.join('\n'), { scripts: folder ? scriptsOf(folder) : {} });
    const mayRun =
      [lines, ...(steps.match(/^RUN .*/gim) ?? [])].some((one) => migrating.test(one)) ||
      (folder !== null && script.test(lines));
    if (!byContext.has(context)) byContext.set(context, folder && migrationsIn(folder));
    return { name, mayRun, found: byContext.get(context) };
  });
  // Without a known tool, the server is likely to run them itself.
  const { name, found } = all.find((one) => one.found && one.found.command !== 'COMMAND') ?? {};
  if (!found || all.some((one) => one.mayRun)) return [];
  const command = found.command.replace(/^(?!npm |python |flask |alembic )/, 'npx ');
  return [
    `the project has migrations (${found.sign}), but nothing in its compose file is known to run them. ` +
      `To run them now: flotilla exec -p ${app} ${name} ${command}; for each update, give them a service ` +
      `(docs/guide/databases.md); to end this warning: ${suggest('--migrate-command none')}`,
  ];
}
