import { AppError } from '../../base/app-error.ts';
import { isUnicastMac } from '../../model/node-network.ts';
import type { NetworkObject, ServiceObject } from '../../model/objects.ts';
import { networkKindOf } from '../../model/services/service-kinds.ts';
import type { TaskAttachment, TaskObject } from '../../model/task-object.ts';
import type { ServiceNetwork } from '../../model/project.ts';
import { isStandalone, networkKeyOf } from '../../model/standalone.ts';
import { isNetworkName } from '../../model/support/words.ts';
import type { Change } from '../../model/transaction.ts';
import { interfaceNamesOf } from '../lower/service-network.ts';
import { allOf, get, type View } from '../state/view.ts';
import { openBook } from './address-book.ts';
import { bookChanges, hostnamesOf, takeAddresses } from './allocate.ts';
import { patch } from './draft.ts';
import { isLeaving } from './facts.ts';
import { networkKeysOf } from './namespaces.ts';
import { asVersionOf } from './versions.ts';
import { reportedError } from '../../base/reported-error.ts';

export type ContainerOnNetwork = { readonly containerId: string; readonly networkId: string };

export type Connection = ContainerOnNetwork & {
  readonly aliases: readonly string[];
  /** null: a free address. */
  readonly ip: string | null;
  readonly ip6: string | null;
  readonly gatewayPriority: number;
  /** Missing: derived from the address. */
  readonly mac?: string | undefined;
  /** `container:alias`: further names for other containers, which only this one can resolve. */
  readonly links?: readonly string[] | undefined;
};

/**
 * `flotilla network connect`: gives an existing container, running or not, an interface on another network.
 * If a container that is not running has one there, that interface gets the new settings.
 * It only changes the container: if `up` replaces it, the new one has the networks of the compose file.
 */
export function decideConnect(view: View, wanted: Connection): Change[] {
  const found = find(view, wanted);
  const { task, service, network } = found;
  const kind = networkKindOf(asVersionOf(service, task).spec);
  if (kind !== 'own')
    throw refusal(
      kind === 'none'
        ? 'container cannot be connected to multiple networks with one of the networks in private (none) mode'
        : 'container sharing network namespace with another container or host cannot be connected to any other network',
      `create ${task.containerName} again, on the networks that it needs`,
    );
  const earlier = task.attachments.find((one) => one.networkId === network.id);
  if (earlier !== undefined && task.status.state === 'running')
    throw refusal(
      `endpoint with name ${task.containerName} already exists in network ${network.name}`,
      'the container is already connected; disconnect it first to change its settings',
    );
  if (network.subnet === null || network.desired === 'removed')
    throw refusal(
      `network ${network.name} ${network.subnet === null ? 'has no addresses' : 'is being removed'}`,
      'flotilla network ls lists the networks',
    );
  const { links = [] } = wanted;
  if (links.length > 0 && !isStandalone(service.projectName))
    throw refusal(
      `container ${task.containerName} belongs to an application, whose file has its links`,
      'use `links` or `external_links` there',
    );
  const unfit = [...wanted.aliases, ...links.flatMap((one) => one.split(':'))].find(
    (one) => !isNetworkName(one),
  );
  if (unfit !== undefined)
    throw refusal(
      `${JSON.stringify(unfit)} is not a valid name`,
      'use letters, digits, dots and hyphens',
    );
  const { mac } = wanted;
  if (mac !== undefined && !isUnicastMac(mac))
    throw refusal(
      `${JSON.stringify(mac)} is not a valid unicast MAC address`,
      'write it as 02:42:ac:11:00:02; the first byte is even',
    );
  const use: ServiceNetwork = {
    ...(mac === undefined ? {} : { mac_address: mac }),
    aliases: [...wanted.aliases],
    ...(wanted.ip === null ? {} : { ipv4_address: wanted.ip }),
    ...(wanted.ip6 === null ? {} : { ipv6_address: wanted.ip6 }),
  };
  const book = openBook(view, network);
  const isSame =
    (wanted.ip ?? earlier?.ip) === earlier?.ip && (wanted.ip6 ?? earlier?.ip6) === earlier?.ip6;
  const given =
    earlier !== undefined && isSame
      ? { ip: earlier.ip, ip6: earlier.ip6 }
      : takeAddresses({ view, book, task, requested: use });
  if ('code' in given) throw reportedError(given, 'CLUSTER_CANNOT_CONNECT');
  const names = [
    task.containerName,
    ...(earlier?.aliases ?? []),
    ...wanted.aliases,
    task.containerId.slice(0, 12),
    ...hostnamesOf(view, asVersionOf(service, task), task),
  ];
  const attachment: TaskAttachment = {
    networkId: network.id,
    ...given,
    mac: mac ?? null,
    aliases: [...new Set(names)],
    gatewayPriority: wanted.gatewayPriority,
  };
  const attachments =
    earlier === undefined
      ? [...task.attachments, attachment]
      : task.attachments.map((one) => (one === earlier ? attachment : one));
  return [
    ...bookChanges(book),
    patch<'task'>(task, { attachments: withNames(found, attachments) }),
    ...changeOwnService(found, use, links),
  ];
}

/** `flotilla network disconnect`. The other interfaces keep their names. */
export function decideDisconnect(view: View, wanted: ContainerOnNetwork): Change[] {
  const found = find(view, wanted);
  const { task, network } = found;
  if (!task.attachments.some((one) => one.networkId === network.id))
    throw refusal(`container ${task.containerName} is not connected to network ${network.name}`);
  return [
    patch<'task'>(task, {
      attachments: withNames(found, task.attachments).filter((one) => one.networkId !== network.id),
    }),
    ...changeOwnService(found, null),
  ];
}

/** Whether `network disconnect` has taken a running container off a network of its file. */
export function isDisconnected(service: ServiceObject, task: TaskObject): boolean {
  const { spec, refs } = asVersionOf(service, task);
  // After `network disconnect`, each remaining interface has a stored name.
  const isMissing = (key: string): boolean =>
    task.attachments.every(
      (one) => one.interfaceName !== undefined && one.networkId !== refs.networks[key],
    );
  return task.status.state === 'running' && !isLeaving(task) && networkKeysOf(spec).some(isMissing);
}

type Found = {
  readonly task: TaskObject;
  readonly service: ServiceObject;
  readonly network: NetworkObject;
};

function find(view: View, { containerId, networkId }: ContainerOnNetwork): Found {
  const task = allOf(view, 'task').find((one) => one.containerId === containerId);
  const service = get(view, 'service', task?.serviceId ?? '');
  const network = get(view, 'network', networkId);
  if (task === undefined || service === undefined || network === undefined || task.desired === 'removed')
    throw refusal('the container or the network is being removed');
  if (!task.isAllocated)
    throw refusal(`container ${task.containerName} does not exist yet`, 'try again in a moment');
  return { task, service, network };
}

/** NOTE: an interface that changes its name interrupts connections. */
function withNames({ task, service }: Found, attachments: readonly TaskAttachment[]): TaskAttachment[] {
  const { spec, refs } = asVersionOf(service, task);
  const names = interfaceNamesOf({ task, spec, refs }, attachments);
  return attachments.map((one, index) => ({ ...one, interfaceName: names[index] ?? '' }));
}

/**
 * The service of a `run` container has no file, so it changes together with its container. `use` null: it
 * leaves the network.
 */
function changeOwnService(
  { service, network }: Found,
  use: ServiceNetwork | null,
  links: readonly string[] = [],
): Change[] {
  if (!isStandalone(service.projectName)) return [];
  const { spec, refs } = service;
  const others = Object.entries(refs.networks).filter(([, id]) => id !== network.id);
  const ids = Object.fromEntries(others);
  const uses = Object.fromEntries(others.map(([key]) => [key, spec.networks?.[key] ?? null]));
  if (use !== null) {
    ids[networkKeyOf(network)] = network.id;
    uses[networkKeyOf(network)] = use;
  }
  return [
    patch<'service'>(service, {
      spec: {
        ...spec,
        networks: uses,
        ...(links.length === 0
          ? {}
          : { external_links: [...new Set([...(spec.external_links ?? []), ...links])] }),
      },
      refs: { ...refs, networks: ids },
    }),
  ];
}

function refusal(message: string, hint?: string): AppError {
  return new AppError({ code: 'CLUSTER_CANNOT_CONNECT', message, hint });
}
