import { listClusterVolumes } from '../../api/app-backups.ts';
import { createNetwork, listNetworks } from '../../api/networks.ts';
import { createVolume } from '../../api/volumes.ts';
import { loadProject } from '../../deploy/load-project.ts';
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
import { sourceOf } from './project-source.ts';
import type { UpOptions } from './up-options.ts';

/** `--all-resources`: creates the networks and volumes of the file that none of the deployed services uses. */
export async function createUnused(
  context: CliContext,
  flags: ComposeFlags,
  { deployment: { services, noDeps }, mode }: UpOptions,
): Promise<void> {
  const client = await context.daemon();
  const project = await wholeProject(context, flags, services).catch((error: unknown) =>
    refuse(context, error),
  );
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
  const volumes = missing(project.volumes, used.volumes, await client.call(listClusterVolumes, {}));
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
async function wholeProject(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
): Promise<Project> {
  const source = await withStored(context, sourceOf(context, flags));
  const loading = loadProject(source, { services, skipsEnvFiles: true, keepsUnused: true });
  let step = await loading.next();
  while (step.done !== true) step = await loading.next();
  return step.value.deployment.project;
}
