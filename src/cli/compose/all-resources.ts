import { listClusterVolumes } from '../../api/app-backups.ts';
import { createNetwork, listNetworks } from '../../api/networks.ts';
import { createVolume } from '../../api/volumes.ts';
import { loadProject, type ProjectSource } from '../../deploy/load-project.ts';
import { hasOtherNodes } from '../../deploy/other-nodes.ts';
import { selectedServices } from '../../graph/selection.ts';
import type { Network, Project, Volume } from '../../model/project.ts';
import { scopedName } from '../../model/services/names.ts';
import { dropUnused } from '../../spec/select.ts';
import type { CliContext } from '../context.ts';
import { refuse } from '../project-diagnostics.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { printDone } from '../print/progress.ts';
import { withStored } from '../stored-source.ts';
import type { ComposeFlags } from './flags.ts';
import type { UpOptions } from './up-options.ts';

type AllResources = { readonly source: ProjectSource; readonly createUnused: () => Promise<void> };

/** `--all-resources`. The deployment has to use the returned source, because a pipe can only be read once. */
export async function withAllResources(
  context: CliContext,
  flags: ComposeFlags,
  options: UpOptions & { readonly source: ProjectSource },
): Promise<AllResources> {
  await context.daemon();
  const source = await withStored(context, options.source);
  const project = await wholeProject(source, options.deployment.services).catch((error: unknown) =>
    refuse(context, error),
  );
  return { source, createUnused: () => createUnused(context, flags, { ...options, project }) };
}

/** Creates the networks and volumes of the file that none of the deployed services uses. */
async function createUnused(
  context: CliContext,
  flags: ComposeFlags,
  { deployment: { services, noDeps }, mode, project }: UpOptions & { readonly project: Project },
): Promise<void> {
  const client = await context.daemon();
  const selected = selectedServices(project, { services, withDependencies: !noDeps });
  const used = dropUnused({ ...project, services: Object.fromEntries(selected) });
  const missing = <Definition extends Network | Volume>(
    declared: Readonly<Record<string, Definition>> | undefined,
    inUse: object | undefined,
    existing: readonly { readonly name: string }[],
  ): { key: string; name: string; definition: Definition }[] =>
    Object.entries(declared ?? {})
      .filter(([key, { external }]) => external !== true && !Object.hasOwn(inUse ?? {}, key))
      .map(([key, definition]) => ({
        key,
        definition,
        name: definition.name ?? scopedName(project.name, key),
      }))
      .filter(({ name }) => !existing.some((one) => one.name === name));
  const networks = missing(project.networks, used.networks, await client.call(listNetworks, {}));
  // In a cluster, a volume on this node would tie its service to this node, so the service creates its own.
  const mounted = (await hasOtherNodes(client)) ? dropUnused(project).volumes : used.volumes;
  const volumes = missing(project.volumes, mounted, await client.call(listClusterVolumes, {}));
  if (mode === 'change') {
    const projectName = project.name;
    for (const { key, name, definition: network } of networks)
      await client.call(createNetwork, { body: { name, network, owner: { projectName, key } } });
    for (const { key, name, definition } of volumes) {
      const { driver, driver_opts: options, labels } = definition;
      await client.call(createVolume, {
        body: { name, driver, options, labels, owner: { projectName, key } },
      });
    }
  }
  const ids = [
    ...networks.map((one) => `Network ${one.name}`),
    ...volumes.map((one) => `Volume ${one.name}`),
  ];
  if (ids.length > 0)
    printDone(progressPrinter(context, printModes(context, flags), 'create'), ids, 'Created');
}

/** The deployment itself prints the warnings about the files. */
async function wholeProject(source: ProjectSource, services: readonly string[]): Promise<Project> {
  const loading = loadProject(source, { services, skipsEnvFiles: true, keepsUnused: true });
  let step = await loading.next();
  while (step.done !== true) step = await loading.next();
  return step.value.deployment.project;
}
