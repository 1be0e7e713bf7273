import { plainDeploymentOptions, type PreparedDeployment } from '../../../model/deployment.ts';
import type { NetworkObject, ServiceObject, VolumeObject } from '../../../model/objects.ts';
import type { Network, Volume } from '../../../model/project.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, revisionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { Draft, type IdGenerator, put, remove } from '../draft.ts';
import { recordRevision } from '../revisions.ts';

/**
 * Adds a revision for each application whose definitions change by the hello of a node. In: what that hello
 * changes.
 */
export function withAdoptedRevisions(
  view: View,
  { changes, hostname }: { readonly changes: readonly Change[]; readonly hostname: string },
  idGenerator: IdGenerator,
): readonly Change[] {
  const projectNames = new Set(
    changes.flatMap((one) =>
      one.kind === 'put' && one.object.kind === 'service' && isRedefined(view, one.object)
        ? one.object.projectName
        : [],
    ),
  );
  if (projectNames.size === 0) return changes;
  const draft = new Draft(view, 0);
  draft.apply(changes);
  for (const name of projectNames) {
    const [last] = revisionsOfProject(draft.view, name);
    const deployment = deploymentOfServices(draft.view, name);
    const recorded = recordRevision(draft.view, deployment, { changes: [], deployed: [] }, idGenerator);
    for (const change of recorded) {
      if (change.kind !== 'put' || change.object.kind !== 'revision') {
        draft.apply([change]);
        continue;
      }
      // Nobody knows which commit these definitions are from.
      const { commit: _, originalMs: _originalMs, ...revision } = change.object;
      // Nodes come back one by one. A revision for each would push the deployments out of the history.
      const replaced = last?.deployment?.adoptedFrom === undefined ? undefined : last;
      const adoptedFrom = [...new Set([...(replaced?.deployment?.adoptedFrom ?? []), hostname])];
      draft.apply([
        ...(replaced === undefined ? [] : [remove(replaced)]),
        put({
          ...revision,
          number: replaced?.number ?? revision.number,
          deployment: { result: 'succeeded', adoptedFrom },
        }),
      ]);
    }
  }
  return draft.changes();
}

function isRedefined(before: View, service: ServiceObject): boolean {
  if (!isDeployed(service)) return false;
  const known = get(before, 'service', service.id);
  return known === undefined || !isDeployed(known) || known.specHash !== service.specHash;
}

function isDeployed({ run, desired }: ServiceObject): boolean {
  return run === undefined && desired !== 'removed';
}

/** The deployment that would lead to the present services of an application. */
function deploymentOfServices(view: View, name: string): PreparedDeployment {
  const services = servicesOfProject(view, name).filter(isDeployed);
  const { workingDir = '', configFiles = [] } = get(view, 'project', name) ?? {};
  const networks: Record<string, Network> = {};
  const volumes: Record<string, Volume> = {};
  for (const { refs } of services) {
    for (const [key, id] of Object.entries(refs.networks)) {
      const network = get(view, 'network', id);
      if (network !== undefined) networks[key] = networkDefinition(network, name);
    }
    for (const [key, id] of Object.entries(refs.volumes)) {
      const volume = get(view, 'volume', id);
      if (volume !== undefined) volumes[key] = volumeDefinition(volume, name);
    }
  }
  return {
    project: {
      name,
      services: Object.fromEntries(services.map((one) => [one.name, one.spec])),
      networks,
      // Only the files say how a volume is backed up or shared.
      volumes: { ...volumes, ...revisionsOfProject(view, name)[0]?.volumes },
    },
    workingDir,
    configFiles,
    serviceHashes: {},
    secretData: {},
    configData: {},
    options: plainDeploymentOptions,
  };
}

/** The reverse of `networkObject`. */
function networkDefinition(network: NetworkObject, projectName: string): Network {
  const { name, driver, labels } = network;
  if (network.projectName !== projectName) return { name, external: true, ipam: {} };
  const config = network.ipam.map(({ subnet, gateway, ipRange, auxAddresses }) => ({
    ...(subnet === null ? {} : { subnet }),
    ...(gateway === null ? {} : { gateway }),
    ...(ipRange === null ? {} : { ip_range: ipRange }),
    aux_addresses: auxAddresses,
  }));
  return {
    name,
    driver,
    labels,
    driver_opts: network.options,
    internal: network.isInternal,
    attachable: network.isAttachable,
    enable_ipv6: network.enableIpv6,
    ipam: { config },
  };
}

function volumeDefinition(volume: VolumeObject, projectName: string): Volume {
  const { name, driver, labels, options } = volume;
  return volume.projectName === projectName
    ? { name, driver, labels, driver_opts: options }
    : { name, external: true };
}
