import { checkPart } from '../application/check-part.ts';
import type { CliContext } from '../context.ts';
import { copyFiles, copyPlaces } from '../copy-files.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { chosenFrom, containersOf, withOneOffs } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { indexFlag, usage } from './options.ts';

/** Copies from the first container of a service, or to all of them, running or not. */
export async function cp(
  context: CliContext,
  flags: ComposeFlags,
  places: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const { source, target, name: service } = copyPlaces(places, 'service');
  const index = indexFlag(options);
  const project = await projectNameOf(context, flags);
  if (source.container === null) await checkPart(context);
  const client = await context.daemon();
  const all =
    options['all'] === true
      ? await withOneOffs(client, project, [service])
      : await containersOf(client, project, service);
  const chosen = chosenFrom(all, { service, index });
  const containers = source.container === null ? chosen : chosen.slice(0, 1);
  if (source.path === '-' && containers.length > 1)
    throw usage('an archive from stdin can only be unpacked in one container: choose it with --index');
  const printer = progressPrinter(context, printModes(context, flags), 'cp');
  try {
    for (const { name } of containers) {
      const inContainer = <T extends { readonly container: string | null }>(place: T): T =>
        place.container === null ? place : { ...place, container: name };
      const [from, to] = [inContainer(source), inContainer(target)];
      const line = { kind: 'progress', id: `${name} copy ${shown(from)} to ${shown(to)}` } as const;
      printer.event({ ...line, status: 'working', text: 'Copying' });
      if (flags.dryRun !== true)
        await copyFiles({
          context,
          client,
          source: from,
          target: to,
          keepsOwner: options['archive'] === true,
          followsLink: options['followLink'] === true,
        });
      printer.event({ ...line, status: 'done', text: 'Copied' });
    }
  } finally {
    printer.finish();
  }
}

function shown({
  container,
  path,
}: {
  readonly container: string | null;
  readonly path: string;
}): string {
  return container === null ? path : `${container}:${path}`;
}
