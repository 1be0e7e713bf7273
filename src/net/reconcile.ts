import type { AppError } from '../base/app-error.ts';
import type { IpFamily } from '../base/cidr.ts';
import { listChanges } from '../base/kept-lists.ts';
import { type Pacer, runPaced } from '../base/pacer.ts';
import type { NodeNetworkState, VirtualService } from '../model/node-network.ts';
import { deleteFlows, deleteMarkedFlows, listFlowsExceptTcp } from '../os/netlink-conntrack.ts';
import type { Flow } from '../os/netlink-conntrack.ts';
import type { NetlinkSocket } from '../os/netlink-socket.ts';
import { isNetworkNamespace } from '../os/netns.ts';
import { kernelHasIpv6 } from '../os/sysctl.ts';
import type { CheckedPort, CheckedState } from './checked-state.ts';
import type { NameClient } from './dns/name-client.ts';
import { verdictKey } from './balanced-elements.ts';
import {
  buildBalanced,
  buildElements,
  type createBalancedList,
  type createCallerList,
} from './element-rules.ts';
import type { Filter } from './filter.ts';
import type { HostFirewall } from './firewall/host-firewall.ts';
import type { Forwarding } from './forwarding.ts';
import type { KernelNames } from './link-names.ts';
import { buildGateways, buildLinks, buildRoutes } from './link-rules.ts';
import type { Links } from './links.ts';
import type { ConnectionResets } from './overlay/connection-resets.ts';
import { findDirectRoutes } from './overlay/direct-routes.ts';
import type { Encryption } from './overlay/encryption.ts';
import { factsText } from './overlay/facts-text.ts';
import { buildOverlayElements, marksOfLostNodes } from './overlay/overlay-elements.ts';
import { overlayAlias } from './overlay/overlay-links.ts';
import type { LazyOverlay, OverlayLinks } from './overlay/overlay-links.ts';
import { buildOverlay, type DesiredOverlay } from './overlay/overlay-routes.ts';
import type { NodePaths } from './overlay/node-paths.ts';
import type { PathMtus } from './overlay/path-mtus.ts';
import type { PolicyRules } from './policy-rules.ts';
import type { PortReservations } from './port-reservations.ts';
import { type createMemberIndex, staleFlows } from './stale-flows.ts';

/** The parts that change the kernel; `flows` is a netfilter socket. */
export type NetParts = {
  readonly names: KernelNames;
  readonly links: Links;
  readonly policy: PolicyRules;
  readonly overlay: OverlayLinks;
  readonly encryption: Encryption;
  readonly mtus: PathMtus;
  readonly paths: NodePaths;
  readonly resets: ConnectionResets;
  readonly filter: Filter;
  readonly firewall: HostFirewall;
  readonly balancedOf: ReturnType<typeof createBalancedList>;
  readonly callersOf: ReturnType<typeof createCallerList>;
  readonly membersOf: ReturnType<typeof createMemberIndex>;
  readonly flows: NetlinkSocket;
  readonly forwarding: Forwarding;
  readonly ports: PortReservations;
  readonly dns: NameClient;
  readonly pathOf: (endpointId: string) => string;
  readonly pace: Pacer;
};

/** A state as given by the caller, and in its checked form. */
export type DesiredState = { readonly desired: NodeNetworkState; readonly checked: CheckedState };

/** The number of differences by the kind of object. Routes include addresses and policy rules. */
export type Changes = {
  readonly rules: number;
  readonly links: number;
  readonly routes: number;
  readonly encryption: number;
};

export type Reconciled = {
  readonly changes: Changes;
  readonly portErrors: readonly { readonly port: CheckedPort; readonly error: AppError }[];
  readonly linkErrors: ReadonlyMap<string, AppError>;
  /** Why some or all networks can't reach other nodes; null if they do, or if there are none. */
  readonly nodesError: AppError | null;
};

/**
 * Changes the kernel to match a state: reserved ports, rules, links and routes, names, in this order, so that
 * no packet is forwarded before its rules exist. Endpoints without a namespace are skipped.
 * Out: the number of differences, the ports that failed, and the endpoints whose links failed, by ID.
 */
export async function reconcile(parts: NetParts, desiredState: DesiredState): Promise<Reconciled> {
  const { names, filter, forwarding, pace } = parts;
  const state = {
    ...desiredState.checked,
    endpoints: desiredState.checked.endpoints.filter((one) => isNetworkNamespace(parts.pathOf(one.id))),
  };
  // If it fails, `serveNames` reports it.
  if (await runPaced(parts.ports.release(state.ports), pace))
    await parts.dns.refresh().catch(() => undefined);
  const refused = await runPaced(parts.ports.hold(state.ports), pace);
  const usable = withoutRefused(
    parts,
    state,
    refused.map((one) => one.port),
  );
  const needed = neededFamilies(state);
  const guarded = await forwarding.plan(needed, filter.guardedByOthers);
  const balanced = await pace(() => parts.balancedOf(usable));
  const { overlay, networks } = state;
  parts.paths.follow(overlay);
  const elements = [
    ...buildElements(usable, names, guarded),
    ...(overlay === null ? [] : buildOverlayElements(overlay, networks, names)),
  ];
  // The rules may send connections to a new node at once. But only the rules make it safe to create the links.
  const isConnected = (overlay?.peers.length ?? 0) > 0 && parts.overlay.isConnected();
  const early = isConnected ? await prepareOverlay(parts, state) : null;
  if (early?.routes != null) parts.overlay.extend(early.routes);
  const rules = await filter.make(
    [elements, parts.callersOf(usable.services)],
    balanced,
    overlay?.ports ?? null,
  );
  if (needed.length > 0) await parts.firewall.follow(overlay?.ports.plain ?? null);
  forwarding.open(needed);
  const { encryption, routes } = early ?? (await prepareOverlay(parts, state));
  const links = await reconcileLinks(parts, state, routes);
  parts.policy.set(desiredState.checked);
  for (const mark of marksOfLostNodes(rules.removed)) deleteMarkedFlows(parts.flows, mark);
  parts.resets.follow(desiredState.desired);
  const members = await pace(() => parts.membersOf(balanced));
  const isStale = await pace(() =>
    staleFlows(rules, members, {
      hostAddresses: parts.links.hostAddresses,
      datagramIds: filter.datagramIds,
    }),
  );
  const ends = await Promise.allSettled([
    serveNames(parts, desiredState),
    isStale === null ? null : removeFlows(parts, isStale, rules),
  ]);
  for (const one of ends) if (one.status === 'rejected') throw one.reason;
  filter.forgetDatagrams();
  return {
    changes: {
      rules: rules.removed.length + rules.added.length + (rules.wasMade ? 1 : 0),
      links: links.links,
      routes: links.routes,
      encryption: encryption.changes,
    },
    portErrors: refused,
    linkErrors: links.failed,
    nodesError: links.nodesError ?? encryption.error,
  };
}

async function removeFlows(
  { flows: socket, filter }: Pick<NetParts, 'flows' | 'filter'>,
  isStale: (flow: Flow) => boolean,
  { wasMade }: { readonly wasMade: boolean },
): Promise<void> {
  const { stale = [], valid = [] } = Object.groupBy(await listFlowsExceptTcp(socket), (flow) =>
    isStale(flow) ? 'stale' : 'valid',
  );
  deleteFlows(socket, stale);
  if (wasMade) filter.noteDatagrams(valid.map((flow) => flow.original.target));
}

/** The address families that this node forwards. */
function neededFamilies({ networks, overlay }: CheckedState): readonly IpFamily[] {
  const remote = (overlay?.peers ?? []).flatMap((one) => one.subnets.map(({ subnet }) => subnet.family));
  if (networks.some((one) => one.subnet6 !== null) || remote.includes(6)) return [4, 6];
  return networks.length > 0 || remote.length > 0 ? [4] : [];
}

/** The endpoints of a state that currently have a namespace. */
export function aliveEndpoints(
  parts: Pick<NetParts, 'pathOf'>,
  desired: NodeNetworkState,
): ReadonlySet<string> {
  return new Set(
    desired.endpoints.map((one) => one.id).filter((id) => isNetworkNamespace(parts.pathOf(id))),
  );
}

/**
 * The part of a state that the kernel needs: if it is equal for two states, these only differ in names. It changes
 * when a namespace is created or removed.
 */
export type KernelPart = { readonly text: string; readonly services: readonly VirtualService[] };

export function kernelPart(desired: NodeNetworkState, alive: ReadonlySet<string>): KernelPart {
  const endpoints = desired.endpoints
    .filter((one) => alive.has(one.id))
    .map((one) => [
      one.id,
      one.attachments.map(({ networkId, interfaceName, ip, ip6, mac, isDefaultRoute }) => [
        networkId,
        interfaceName,
        ip,
        ip6,
        mac,
        isDefaultRoute,
      ]),
    ]);
  const { overlay, services } = desired;
  const nodes = overlay && { ...overlay, endpoints: [] };
  return {
    text: JSON.stringify([desired.networks, endpoints, desired.publishedPorts, nodes]),
    services,
  };
}

export function isSameKernelPart(a: KernelPart | null, b: KernelPart): boolean {
  if (a?.text !== b.text) return false;
  const { removed, added } = listChanges(a.services, b.services);
  const former = new Set(removed.map(kernelPartOfService));
  return removed.length === added.length && added.every((one) => former.has(kernelPartOfService(one)));
}

function kernelPartOfService({ ip, ip6, members, callers, whenEmpty }: VirtualService): string {
  return JSON.stringify([ip, ip6, members, callers, whenEmpty]);
}

/** Updates the names, if the kernel's part is already in effect. */
export async function serveNames(
  parts: Pick<NetParts, 'dns' | 'pathOf'>,
  { desired, checked }: DesiredState,
): Promise<void> {
  const alive = aliveEndpoints(parts, desired);
  await parts.dns.serve(
    { ...desired, endpoints: desired.endpoints.filter((one) => alive.has(one.id)) },
    buildGateways(checked),
  );
}

async function reconcileLinks(
  parts: NetParts,
  state: CheckedState,
  overlayRoutes: LazyOverlay | null,
): Promise<
  Pick<Changes, 'links' | 'routes'> & {
    readonly failed: Reconciled['linkErrors'];
    readonly nodesError: AppError | null;
  }
> {
  const { names, links } = parts;
  const desired = buildLinks(state, names);
  const listed = links.list();
  const there = new Map(
    listed.filter((link) => link.name !== names.gatewayLink).map((link) => [link.name, link]),
  );
  // The only node of a cluster needs no link to others.
  const overlay = state.overlay?.peers.length === 0 ? null : state.overlay;
  const complete = new Set(
    desired.filter((link) => isComplete(there.get(link.name), link)).map((link) => link.name),
  );
  if (overlay === null) {
    parts.overlay.set(null, listed);
  } else {
    complete.add(names.wireguardLink);
    if (there.get(names.overlayLink)?.alias === overlayAlias(overlay.ports.plain))
      complete.add(names.overlayLink);
  }
  const surplus = [...there.values()].filter((link) => !complete.has(link.name));
  await links.remove(surplus.map((link) => link.index));
  // A namespace may have been removed in the meantime; there are no more waits after this.
  const linkable = desired.filter((link) => isNetworkNamespace(parts.pathOf(link.endpointId)));
  const missing = linkable.filter((link) => !complete.has(link.name));
  const { links: now, failed } =
    surplus.length + missing.length === 0
      ? { links: listed, failed: new Map<string, AppError>() }
      : links.make(missing, parts.pathOf);
  const made = new Set(now.map((link) => link.name));
  const routes = buildRoutes(
    state,
    linkable.filter((link) => made.has(link.name) && !failed.has(link.endpointId)),
    names,
  );
  const routeChanges = links.setRoutes({ routes, gateways: buildGateways(state) }, now);
  const toNodes =
    overlay === null ? { links: 0, routes: 0, error: null } : parts.overlay.set(overlayRoutes, now);
  return {
    links: surplus.length + missing.length - failed.size + toNodes.links,
    routes: routeChanges + toNodes.routes,
    failed,
    nodesError: toNodes.error,
  };
}

/** Sets WireGuard's peers. The routes depend on whether that has worked, and are built once at most. */
async function prepareOverlay(
  parts: NetParts,
  state: CheckedState,
): Promise<{
  readonly encryption: Awaited<ReturnType<Encryption['set']>>;
  readonly routes: LazyOverlay | null;
}> {
  const { overlay } = state;
  if (overlay === null) return { encryption: { changes: 0, error: null }, routes: null };
  const networkIds = new Set(state.networks.map((one) => one.id));
  const encryption = await parts.encryption.set(overlay, networkIds);
  const canEncrypt = encryption.error === null;
  const mtus = new Map(overlay.peers.map((peer) => [peer, parts.paths.mtuOf(peer, overlay)]));
  const direct = findDirectRoutes(overlay, state);
  const exceptions = direct.targets.filter((one) => one.peer === null);
  const facts = factsText([overlay, [...mtus.values()], [...networkIds], direct.networks, exceptions]);
  let built: DesiredOverlay | undefined;
  const build = (): DesiredOverlay =>
    (built ??= buildOverlay(overlay, parts.names, {
      canEncrypt,
      mtuOf: (peer) => mtus.get(peer) ?? 0,
      families: kernelHasIpv6() ? [4, 6] : [4],
      networkIds,
      direct,
    }));
  return { encryption, routes: { key: `${canEncrypt} ${facts}`, build } };
}

/** A link is complete if its alias describes everything that it was created from. */
function isComplete(
  link: { readonly alias: string; readonly isUp: boolean } | undefined,
  desired: { readonly alias: string },
): boolean {
  return link !== undefined && link.isUp && link.alias === desired.alias;
}

/**
 * If a reservation fails but the kernel already forwards the port, it was ours before the daemon restarted,
 * and stays in effect.
 */
function withoutRefused(
  parts: NetParts,
  state: CheckedState,
  refused: readonly CheckedPort[],
): CheckedState {
  if (refused.length === 0) return state;
  const now = parts.filter.keysNow();
  const isLed = (port: CheckedPort): boolean =>
    buildBalanced({ services: [], ports: [port] }).every((one) => now.has(verdictKey(one)));
  const failed = new Set(refused);
  return { ...state, ports: state.ports.filter((port) => !failed.has(port) || isLed(port)) };
}
