import { downProject } from '../../api/projects.ts';
import { listServices } from '../../api/services.ts';
import { hasStackLabel } from '../../model/services/service-kinds.ts';
import { orNull } from '../application/or-null.ts';
import type { CliContext } from '../context.ts';
import { pauseBefore } from '../pause.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { withoutOrphans } from '../print/progress.ts';
import { runChange } from '../run-change.ts';
import { withOneOffs } from './containers.ts';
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
  const withVolumes = options['volumes'] === true;
  const isWhole = services.length === 0;
  // A named service may be one of an inactive profile, whose volumes count as unused.
  const read = isWhole ? flags : { ...flags, allResources: true };
  const project = await removedProjectOf(context, read, { withVolumes: withVolumes && isWhole });
  // An error in the files could hide that a volume is external.
  const isUnsure = withVolumes && project.resources === null && project.serviceNames !== null;
  if (isUnsure) await context.err.write('warning: named volumes stay, because the project has errors\n');
  const client = await context.daemon();
  if (client.machine !== undefined && options['volumes'] === true && flags.dryRun !== true) {
    const { confirmMachine } = await import('../remote/forgotten-context.ts');
    await confirmMachine(context, `Delete the volumes of ${project.name}`);
  }
  if (flags.stack === undefined && flags.dryRun !== true) await pauseForStack(context, project.name);
  // Docker Compose leaves the services of inactive profiles alone, so they keep their volumes.
  const inactive = withVolumes && isWhole ? (project.inactiveNames ?? []) : [];
  const spared = inactive.length > 0 ? await withOneOffs(client, project, inactive) : [];
  const isSpared = (volume: string): boolean => spared.some((one) => one.mounts.includes(volume));
  const volumes = project.resources?.volumes ?? [];
  for (const name of volumes.filter(isSpared))
    await context.err.write(
      `warning: volume ${name} stays, because a service of an inactive profile uses it\n`,
    );
  const selection = {
    services,
    volumes: options['volumes'] === true,
    removeOrphans: options['removeOrphans'] === true || flags.areOrphansRemoved === true,
    graceMs: secondsFlag('--timeout', options['timeout']),
    knownServices: project.serviceNames,
    ...ownResources(project, { services, withImages: rmi === 'all' }),
    ...(withVolumes && (isUnsure || project.resources !== null)
      ? { knownVolumes: volumes.filter((one) => !isSpared(one)) }
      : {}),
    ...dryRunOf(flags),
  };
  const remove = (body: typeof selection & { readonly rmi: typeof rmi }): Promise<void> => {
    const printer = progressPrinter(context, modes, 'down');
    return runChange({
      context,
      printer: flags.areOrphansIgnored === true ? withoutOrphans(printer) : printer,
      call: (signal) => client.events(downProject, { project: project.name, body }, signal),
    });
  };
  if (spared.length > 0 && flags.dryRun !== true)
    await remove({ ...selection, services: inactive, volumes: false, rmi: null });
  await remove({ ...selection, rmi });
  if (project.hasProviders === true)
    await (await import('./providers.ts')).endProvidersOf(context, flags, { services, verb: 'down' });
}

/** At a terminal, says that the application is a stack, which Docker Compose would leave alone. */
async function pauseForStack(context: CliContext, project: string): Promise<void> {
  if (!context.err.isTty) return;
  const services = await (await context.daemon()).call(listServices, { project }).catch(orNull);
  if (services?.some(hasStackLabel) !== true) return;
  await context.err.write(`${project} is a stack, and this command removes services of it.\n`);
  await pauseBefore(context, 'The removal');
}

/** What does not apply is omitted, because an older daemon rejects unknown keys. */
function ownResources(
  { resources }: RemovedProject,
  options: {
    readonly services: readonly string[];
    readonly withImages: boolean;
  },
) {
  if (resources === null) return {};
  const { externalNetworks, images } = resources;
  const { services, withImages } = options;
  const knownImages = Object.entries(images).flatMap(([service, image]) =>
    services.length === 0 || services.includes(service) ? [image] : [],
  );
  return {
    ...(withImages ? { knownImages } : {}),
    ...(externalNetworks.length > 0 ? { externalNetworks } : {}),
  };
}
