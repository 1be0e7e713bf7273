import { downProject } from '../../api/projects.ts';
import type { CliContext } from '../context.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { withoutOrphans } from '../print/progress.ts';
import { runChange } from '../run-change.ts';
import { type RemovedProject, removedProjectOf } from './project-name.ts';
import { secondsFlag, wordOf } from './options.ts';
import { type ComposeFlags, dryRunOf } from './flags.ts';

export async function down(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const rmi = wordOf('--rmi', options['rmi'], ['local', 'all']) ?? null;
  const modes = printModes(context, flags);
  const withVolumes = options['volumes'] === true && services.length === 0;
  const project = await removedProjectOf(context, flags, { withVolumes });
  const client = await context.daemon();
  if (client.machine !== undefined && options['volumes'] === true && flags.dryRun !== true) {
    const { confirmMachine } = await import('../remote/forgotten-context.ts');
    await confirmMachine(context, `Delete the volumes of ${project.name}`);
  }
  const printer = progressPrinter(context, modes, 'down');
  const selection = {
    services,
    volumes: options['volumes'] === true,
    removeOrphans: options['removeOrphans'] === true || flags.areOrphansRemoved === true,
    graceMs: secondsFlag('--timeout', options['timeout']),
    knownServices: project.serviceNames,
    ...ownResources(project, { services, withVolumes, withImages: rmi === 'all' }),
    ...dryRunOf(flags),
  };
  await runChange({
    context,
    printer: flags.areOrphansIgnored === true ? withoutOrphans(printer) : printer,
    call: (signal) =>
      client.events(downProject, { project: project.name, body: { ...selection, rmi } }, signal),
  });
  if (project.hasProviders === true)
    await (await import('./providers.ts')).endProvidersOf(context, flags, { services, verb: 'down' });
}

/** What does not apply is omitted, because an older daemon rejects unknown keys. */
function ownResources(
  { resources }: RemovedProject,
  options: {
    readonly services: readonly string[];
    readonly withVolumes: boolean;
    readonly withImages: boolean;
  },
) {
  if (resources === null) return {};
  const { volumes, externalNetworks, images } = resources;
  const { services, withVolumes, withImages } = options;
  const knownImages = Object.entries(images).flatMap(([service, image]) =>
    services.length === 0 || services.includes(service) ? [image] : [],
  );
  return {
    ...(withImages ? { knownImages } : {}),
    ...(withVolumes ? { knownVolumes: volumes } : {}),
    ...(externalNetworks.length > 0 ? { externalNetworks } : {}),
  };
}
