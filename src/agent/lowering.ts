import { lowerContainer, lowerHostname } from '../cluster/lower/container.ts';
import type { AppError } from '../base/app-error.ts';
import { lowerResources } from '../cluster/lower/resources.ts';
import { templateValues } from '../cluster/lower/templates.ts';
import { unenforceableLimit } from '../engine/container/unenforceable-limit.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask, NodeObjects } from '../model/assignment.ts';
import type { ContainerSpec, InjectedFile } from '../model/container-spec.ts';
import type { Service } from '../model/project.ts';
import { networkKindOf } from '../model/services/service-kinds.ts';
import { tasksNamed } from '../model/services/references.ts';
import { buildHostsFile } from '../net/dns/hosts-file.ts';
import { buildResolvConf, parseResolvConf } from '../net/dns/resolv-conf.ts';
import { statFileSync } from '../os/sync-files.ts';
import { macvlanHosts } from '../cluster/lower/macvlan.ts';
import { isMacvlan } from '../cluster/lower/network-options.ts';

/** What a container's spec depends on besides its task: facts about the node and other tasks. */
export type LoweringContext = {
  readonly assignment: NodeObjects;
  /** The path of the container's network namespace; null: the host's. */
  readonly networkPath: string | null;
  readonly hostname: string;
  readonly hostResolvConf: string;
  readonly hostsFileOfHost: string;
  /** Where the project files with this digest are. */
  readonly filesPath: (digest: string) => string;
};

/** The spec of a task's container, including /etc/hosts, /etc/hostname and /etc/resolv.conf. */
export function containerSpecOf(assigned: AssignedTask, context: LoweringContext): ContainerSpec | null {
  const { spec } = assigned;
  if (spec === null) return null;
  const neighbour = (choice: string): AssignedTask | undefined =>
    findNeighbour(assigned, choice, context.assignment);
  const kind = networkKindOf(assigned.spec);
  const shared = kind === 'shared' ? neighbour(spec.network_mode ?? '') : undefined;
  // As in Docker, a container that uses the network of the node, or of another container, has its hostname too.
  const named = spec.hostname === undefined ? (shared ?? assigned) : assigned;
  const lowered = {
    ...lowerContainer(assigned, spec, {
      networkPath: context.networkPath,
      containerIdOf: (choice) => neighbour(choice)?.task.containerId ?? null,
      nodeHostname: context.hostname,
      filesPath: context.filesPath,
      hasPath: (path) => statFileSync(path) !== null,
      volumeName: (id) => context.assignment.volumes.find((volume) => volume.id === id)?.name ?? null,
    }),
    hostname: templateValues(
      named,
      context.hostname,
    )(lowerHostname(named.task, named.spec ?? spec) ?? context.hostname),
  };
  return {
    ...lowered,
    files: [...nameFiles(shared ?? assigned, lowered, kind === 'host', context), ...lowered.files],
  };
}

/** The task whose network namespace the container uses: its own or another one's; null for the host's. */
export function namespaceOwner(assigned: AssignedTask, assignment: NodeObjects): AssignedTask | null {
  const kind = networkKindOf(assigned.spec);
  if (kind === 'host') return null;
  return kind === 'shared'
    ? (findNeighbour(assigned, assigned.spec?.network_mode ?? '', assignment) ?? assigned)
    : assigned;
}

/**
 * `service:x`: the first task of that service in the project; `container:x`: the task whose container has that
 * name, ID, or unique ID prefix.
 */
export function findNeighbour(
  assigned: AssignedTask,
  choice: string,
  assignment: NodeObjects,
): AssignedTask | undefined {
  const [kind = '', name = ''] = choice.split(/:(.*)/s);
  if (kind === 'service') {
    const tasks = assignment.tasks
      .filter(
        (one) =>
          one.service.projectName === assigned.service.projectName &&
          one.service.name === name &&
          one.task.desired !== 'removed',
      )
      .sort((a, b) => a.task.slot - b.task.slot);
    // The gate has decided which one; during a replacement, both exist.
    return tasks.find((one) => assigned.task.joins.includes(one.task.containerId)) ?? tasks[0];
  }
  const [named] = tasksNamed(
    assignment.tasks.map((one) => one.task),
    name,
  );
  return assignment.tasks.find((one) => one.task === named);
}

function nameFiles(
  networked: AssignedTask,
  lowered: ContainerSpec & { readonly hostname: string },
  isHost: boolean,
  context: LoweringContext,
): InjectedFile[] {
  const spec = networked.spec;
  const { task } = networked;
  const { hostname } = lowered;
  const networks = task.attachments.flatMap(
    (one) => context.assignment.networks.find((network) => network.id === one.networkId) ?? [],
  );
  const gateways = networks.flatMap((one) => (isMacvlan(one) ? [] : (one.gateway ?? [])));
  const router = networks.find(isMacvlan)?.gateway ?? null;
  const extraHosts = (spec?.extra_hosts ?? []).map((text) => {
    const cut = text.indexOf('=');
    return { name: text.slice(0, cut), ip: text.slice(cut + 1) };
  });
  const gateway = isHost ? undefined : gateways[0];
  const hosts =
    isHost && extraHosts.length === 0
      ? context.hostsFileOfHost
      : buildHostsFile({
          extraHosts: [...extraHosts, ...macvlanHosts(networked, context.assignment)],
          hostGateway: gateways[0] ?? '127.0.0.1',
          hostname,
          domainname: lowered.domainname,
          ips: task.attachments.map((one) => one.ip),
        });
  return [
    textFile('/etc/hosts', hosts),
    textFile('/etc/hostname', `${hostname}\n`),
    textFile(
      '/etc/resolv.conf',
      resolvConfOf(
        spec,
        gateway,
        router === null ? context.hostResolvConf : withoutLoopback(context.hostResolvConf, router),
      ),
    ),
  ];
}

/**
 * Our DNS server listens on the gateway. Without one, the container uses the host's DNS servers, or those of
 * the service.
 */
function resolvConfOf(
  spec: AssignedTask['spec'],
  gateway: string | undefined,
  hostText: string,
): string {
  const isConfigured =
    spec !== null &&
    ((spec.dns ?? []).length > 0 || spec.dns_search !== undefined || spec.dns_opt !== undefined);
  if (gateway === undefined && !isConfigured) return hostText;
  const own = spec?.dns?.length ? spec.dns : parseResolvConf(hostText).nameservers;
  return buildResolvConf({
    nameservers: gateway === undefined ? own : [gateway],
    hostText,
    dnsSearch: spec?.dns_search ?? null,
    dnsOptions: spec?.dns_opt ?? null,
  });
}

/** From a macvlan network, the host's own DNS server can't be reached. If it has no other, the router is asked. */
function withoutLoopback(hostText: string, router: string): string {
  const text = hostText.replace(/^\s*nameserver\s+(?:127\.|::1\s*$).*$/gm, '');
  return parseResolvConf(text).nameservers.length > 0 ? text : `nameserver ${router}\n${text}`;
}

/** They depend on the container's networks. */
export function isNameFile({ target }: Pick<InjectedFile, 'target'>): boolean {
  return target === '/etc/hosts' || target === '/etc/resolv.conf';
}

function textFile(target: string, text: string): InjectedFile {
  return {
    target,
    content: new TextEncoder().encode(text),
    uid: 0,
    gid: 0,
    mode: 0o644,
    isSecret: false,
    readOnly: false,
  };
}

/** The error with which this node would refuse the limits of a service; null if it can enforce them. */
export function limitRefusal(engine: Pick<Engine, 'info'>, service: Partial<Service>): AppError | null {
  return unenforceableLimit(lowerResources(service), engine.info().missingControllers);
}

/** The limits that a container of this service gets. */
export const limitsOf: typeof lowerResources = lowerResources;
