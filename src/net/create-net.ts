import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { AppError } from '../base/app-error.ts';
import { parseIp } from '../base/cidr.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { createPacer, runPaced } from '../base/pacer.ts';
import { type AddressPool, defaultPools } from '../model/address-pools.ts';
import type { NodeNetworkState } from '../model/node-network.ts';
import { netlinkFamily, openNetlink } from '../os/netlink-socket.ts';
import {
  canAdministerNetwork,
  closeNamespace,
  isNetworkNamespace,
  listNetworkNamespaces,
  mountNamespace,
  removeNetworkNamespace,
} from '../os/netns.ts';
import { createPortKeeper, createStateChecker } from './checked-state.ts';
import type { CheckedPort, CheckedState } from './checked-state.ts';
import { NameClient } from './dns/name-client.ts';
import { createBalancedList, createCallerList } from './element-rules.ts';
import { createFilter } from './filter.ts';
import { createHostFirewall } from './firewall/host-firewall.ts';
import { createTrafficCheck } from './firewall/traffic-check.ts';
import { createForwarding } from './forwarding.ts';
import { hostResolvers } from './host-resolvers.ts';
import { hiddenRoutes, subnetsToAvoid } from './host-subnets.ts';
import { derived } from '../base/derived.ts';
import { kernelNames } from './link-names.ts';
import { endpointOfAlias } from './link-rules.ts';
import { createLinks } from './links.ts';
import type { Net } from './net.ts';
import { createConnectionResets } from './overlay/connection-resets.ts';
import { createEncryption } from './overlay/encryption.ts';
import { createGreetings } from './overlay/greetings.ts';
import { createNodePaths } from './overlay/node-paths.ts';
import { createOverlayLinks } from './overlay/overlay-links.ts';
import { createPathMtus } from './overlay/path-mtus.ts';
import { createPolicyRules } from './policy-rules.ts';
import { createPortReservations } from './port-reservations.ts';
import { createQueue } from './queue.ts';
import { aliveEndpoints, isSameKernelPart, kernelPart, reconcile, serveNames } from './reconcile.ts';
import type { Changes, KernelPart, NetParts, DesiredState, Reconciled } from './reconcile.ts';
import { createSpareNamespace, type SpareNamespace } from './spare-namespace.ts';
import { createMemberIndex } from './stale-flows.ts';
import { badState, problemsOf, severalErrors } from './state-errors.ts';
import { missingWayOut } from './way-out.ts';

export type NetOptions = {
  /**
   * Identifies the data directory. All names in the kernel are derived from it, so several daemons can share
   * a host.
   */
  readonly instanceId: string;
  /** The directory for the namespaces' files; a reboot may empty it. */
  readonly runRoot: string;
  /** The file for this node's WireGuard key, which is made if it is missing. */
  readonly keyFile: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly pools?: readonly AddressPool[];
  /** Lets other links forward packets, even if forwarding was off until we needed it. */
  readonly ipForwardNoDrop?: boolean;
  /** Another machine has this node's key. This one gets no tunnels, or the peers would send it that one's packets. */
  readonly isCopy?: boolean;
  /** 53, except in tests. */
  readonly upstreamPort?: number;
};

/**
 * Checking nftables' generation takes 20 µs; checking everything takes some milliseconds, so that is only
 * done every 15th time.
 */
const auditMs = 2000;
const auditsPerFull = 15;
const watchMs = 500;

/**
 * The network in the kernel, in the namespace of this process. Errors: NET_NOT_PERMITTED without the
 * necessary capabilities.
 */
export function createNet(options: NetOptions): Net {
  if (!canAdministerNetwork()) {
    throw new AppError({
      code: 'NET_NOT_PERMITTED',
      message: 'only root can set up container networking (CAP_NET_ADMIN and CAP_SYS_ADMIN)',
      hint: 'run the daemon with sudo',
    });
  }
  const { clock, log, pools = defaultPools } = options;
  const folder = join(options.runRoot, 'netns');
  const pathOf = (endpointId: string): string => join(folder, checkedId(endpointId));
  const parts = createParts(options, pathOf, () => followPaths());
  const { links, policy, overlay, encryption, mtus, paths, resets, filter, firewall } = parts;
  const { flows, forwarding, ports, dns, pace } = parts;
  const greetings = createGreetings();
  const resolvers = hostResolvers(clock);
  const spare = createSpareNamespace(clock);
  let inherited: Promise<void> | null = null;
  const inheritPorts = (): Promise<void> => (inherited ??= dns.findPorts().then(ports.adopt));
  const queue = createQueue();
  const keepPorts = createPortKeeper();
  const checkState = createStateChecker();
  /** The caller's last valid state, which still has the containers behind broken paths. */
  let given: NodeNetworkState | null = null;
  let force: DesiredState | null = null;
  /** The state that was last applied to the kernel; null after a failure. */
  let applied: NodeNetworkState | null = null;
  /** The kernel's part of the last state that was applied completely; null after a failure or a repair. */
  let kernelInForce: KernelPart | null = null;
  let linkErrors: ReadonlyMap<string, AppError> = new Map();
  let portErrors: Reconciled['portErrors'] = [];
  let repaired: Changes = { rules: 0, links: 0, routes: 0, encryption: 0 };

  const traffic = createTrafficCheck({ ...parts, clock });

  const isUntouched = (): boolean =>
    filter.isUntouched() && overlay.isUntouched() && forwarding.isOpen();
  const repair = async ({ isExpected = false } = {}): Promise<void> => {
    if (force === null) return;
    kernelInForce = null;
    overlay.recheck();
    encryption.recheck();
    const { changes, ...failed } = await reconcile(parts, force).finally(watchLater);
    ({ linkErrors, portErrors } = failed);
    if (isExpected) return;
    if (Object.values(changes).some((count) => count > 0)) log.warn('net.repaired', changes);
    repaired = addChanges(repaired, changes);
  };
  const stopAudit = startAudit(clock, (isFull) => {
    queue(async () => {
      const isTouched = !isUntouched();
      const isExpected = mtus.hasChanged(isTouched);
      if (isFull || isExpected || isTouched) await repair({ isExpected });
      const overlayNow = force?.checked.overlay ?? null;
      if (overlayNow === null || !greetings.areDue(links.hostAddresses())) return;
      await encryption.forgetOwnAddress();
      greetings.send(overlayNow);
    }).catch((error: unknown) => log.error('net.audit', { error: String(error) }));
  });

  let stopWatch: (() => void) | null = null;
  /** Often on a node that has others, and beside iptables: `ufw allow` takes effect before a client repeats its SYN. */
  const watchLater = (): void => {
    if (force === null || !hasTraffic(force.checked)) return;
    const isOften = force.checked.overlay !== null || firewall.tables().size > 0;
    stopWatch ??= clock.after(isOften ? watchMs : auditMs, watch, true);
  };
  const watch = (): void => {
    stopWatch = null;
    queue(async () => {
      if (force === null) return;
      await firewall.follow(force.checked.overlay?.ports.plain ?? null);
      policy.set(force.checked);
      await encryption.greetPeers();
    })
      .catch((error: unknown) => log.error('net.watch', { error: String(error) }))
      .finally(watchLater);
  };

  const apply = async (state: NodeNetworkState): Promise<void> => {
    const desired = await paths.reachable(state);
    const publishedPorts = await runPaced(keepPorts(desired.publishedPorts), pace);
    const checked = await pace(() => checkState({ ...desired, publishedPorts }));
    const desiredState: DesiredState = { desired, checked };
    given = state;
    await inheritPorts();
    const alive = aliveEndpoints(parts, desired);
    const kernel = await pace(() => kernelPart(desired, alive));
    // Usually, when a container starts or stops, only names change, and the kernel's state can stay.
    if (isSameKernelPart(kernelInForce, kernel) && filter.isUntouched()) {
      await serveNames(parts, desiredState);
      [force, applied] = [desiredState, desired];
      return;
    }
    if (force !== null && !filter.isUntouched()) await repair();
    force = desiredState;
    applied = null;
    kernelInForce = null;
    const { nodesError, ...failed } = await reconcile(parts, desiredState).finally(watchLater);
    ({ linkErrors, portErrors } = failed);
    applied = desired;
    const errors = [
      ...portErrors.map((one) => one.error),
      ...linkErrors.values(),
      ...(nodesError === null ? [] : [nodesError]),
    ];
    if (errors.length > 0) throw severalErrors(errors);
    // NOTE: a namespace may have been removed in the meantime.
    if (isSameKernelPart(kernelPart(desired, aliveEndpoints(parts, desired)), kernel))
      kernelInForce = kernel;
  };
  const followPaths = (): void =>
    void queue(async () => {
      kernelInForce = null;
      if (force !== null && given !== null) await apply(given);
    }).catch((error: unknown) => log.warn('net.paths', { error: String(error) }));

  const removals = createBatcher(async (endpointIds) => {
    const removed = new Set(endpointIds);
    await links.remove(
      links
        .list()
        .filter((link) => removed.has(endpointOfAlias(link.alias) ?? ''))
        .map((link) => link.index),
    );
  });
  const close = async (): Promise<void> => {
    stopAudit();
    force = null;
    stopWatch?.();
    resets.close();
    await queue(() => dns.close());
    await removals.idle();
    await traffic.idle();
    ports.close();
    for (const one of [spare, links, policy, overlay, paths, encryption, mtus, greetings, filter, flows])
      one.close();
  };

  return {
    createNamespace: (endpointId) =>
      promised(() => ensureNamespace(endpointId, { path: pathOf(endpointId), spare })),
    removeNamespace: async (endpointId) => {
      removeNetworkNamespace(pathOf(endpointId));
      await removals.add(endpointId);
    },
    setMacvlanLinks: async (endpointId, links) =>
      (await import('./macvlan.ts')).setMacvlanLinks(pathOf(endpointId), links),
    listNamespaces: () => promised(() => listNetworkNamespaces(folder)),
    apply: (state) => queue(() => apply(options.isCopy === true ? withoutPeers(state) : state)),
    paths,
    checkPortsFree: async (list) => {
      await inheritPorts();
      const wanted = list.map((one) => ({
        hostIp: checkedIp(one.hostIp),
        hostPort: one.port,
        protocol: one.protocol,
      }));
      await runPaced(ports.check(wanted), pace);
    },
    checkTraffic: (question) =>
      queue(async () => {
        if (force === null || !hasTraffic(force.checked)) return [];
        if (!filter.isUntouched()) await repair();
        const networks = force.checked.networks.filter((one) => question.networkIds.includes(one.id));
        return [
          ...missingWayOut(networks),
          ...hiddenRoutes(links.foreignRoutes(), networks, pools),
          ...(await traffic.run(force.checked, question)),
        ];
      }),
    linkErrorOf: (endpointId) => linkErrors.get(endpointId) ?? null,
    overlaySupport: async () => (overlay.isSupported() ? encryption.support() : null),
    overlappingLinks: links.overlappingLinks,
    hostSubnets: async () =>
      subnetsToAvoid(
        links.foreignRoutes(),
        (await resolvers()).flatMap((one) => parseIp(one.replace(/%.*$/, '')) ?? []),
        pools,
      ),
    status: () => ({
      // Takes long for a large state, and few callers need it.
      get stateHash() {
        return applied === null ? '' : hashOf(applied);
      },
      repairs: Object.values(repaired).reduce((sum, count) => sum + count, 0),
      repaired,
      isGuarding: forwarding.isGuarding(),
      silentNodes: paths.silentNodes(),
      portProblems: problemsOf(portErrors),
    }),
    close,
    purge: async () => {
      force = null;
      applied = null;
      stopAudit();
      await queue(() => removeAll(parts, folder));
      await close();
    },
  };
}

function createParts(
  options: NetOptions,
  pathOf: NetParts['pathOf'],
  onPathChange: () => void,
): NetParts {
  const { clock, log } = options;
  const names = kernelNames(options.instanceId);
  const links = createLinks(names);
  links.detachPrograms();
  const policy = createPolicyRules(names);
  const overlay = createOverlayLinks(names);
  const encryption = createEncryption(names, { keyFile: options.keyFile, clock });
  const mtus = createPathMtus(clock);
  const paths = createNodePaths(mtus, {
    linkName: names.wireguardLink,
    file: join(options.runRoot, 'paths.json'),
    encryption,
    onChange: onPathChange,
    clock,
    log,
  });
  const pace = createPacer(clock);
  const filter = createFilter(names, pace);
  const resets = createConnectionResets(names, { clock, log });
  const flows = openNetlink(netlinkFamily.netfilter);
  const firewall = createHostFirewall(names, {
    socket: flows,
    foreignChanges: filter.foreignChanges,
    nowMs: () => clock.monotonicMs(),
    log,
  });
  const forwarding = createForwarding(options.runRoot, options.ipForwardNoDrop !== true);
  const ports = createPortReservations();
  const dns = new NameClient({
    runRoot: options.runRoot,
    clock,
    log,
    upstreamPort: options.upstreamPort ?? 53,
    ports: ports.forwarded,
  });
  return {
    names,
    links,
    policy,
    overlay,
    encryption,
    mtus,
    paths,
    resets,
    filter,
    firewall,
    balancedOf: createBalancedList(),
    callersOf: createCallerList(),
    membersOf: createMemberIndex(),
    flows,
    forwarding,
    ports,
    dns,
    pathOf,
    pace,
  };
}

function withoutPeers(state: NodeNetworkState): NodeNetworkState {
  return state.overlay === undefined ? state : { ...state, overlay: { ...state.overlay, peers: [] } };
}

function hasTraffic({ networks, overlay }: CheckedState): boolean {
  return networks.length + (overlay?.peers.length ?? 0) > 0;
}

function addChanges(a: Changes, b: Changes): Changes {
  return {
    rules: a.rules + b.rules,
    links: a.links + b.links,
    routes: a.routes + b.routes,
    encryption: a.encryption + b.encryption,
  };
}

async function removeAll(parts: NetParts, folder: string): Promise<void> {
  const { links, overlay, forwarding, filter, dns } = parts;
  for (const name of listNetworkNamespaces(folder)) removeNetworkNamespace(join(folder, name));
  overlay.set(null, links.list());
  await links.purge();
  parts.policy.set(null);
  await forwarding.close(filter.guardedByOthers);
  filter.purge();
  await dns.end();
  await parts.firewall.purge();
}

/** Calls `look` periodically, and tells it when to check everything; the returned function stops it. */
function startAudit(clock: Clock, check: (isFull: boolean) => void): () => void {
  let stop = (): void => undefined;
  const next = (count: number): void => {
    stop = clock.after(
      auditMs,
      () => {
        check(count % auditsPerFull === 0);
        next(count + 1);
      },
      true,
    );
  };
  next(1);
  return () => stop();
}

function ensureNamespace(
  endpointId: string,
  { path, spare }: { readonly path: string; readonly spare: SpareNamespace },
): { readonly path: string; readonly isNew: boolean } {
  if (isNetworkNamespace(path)) return { path, isNew: false };
  removeNetworkNamespace(path);
  try {
    const fd = spare.take();
    try {
      mountNamespace(fd, path);
    } finally {
      closeNamespace(fd);
    }
  } catch (cause) {
    throw new AppError({
      code: 'NET_NAMESPACE',
      message: `the network namespace of ${endpointId} could not be created: ${String(cause)}`,
      cause,
    });
  }
  return { path, isNew: true };
}

/**
 * Combines all calls during a run into the next run: removing many links together takes as long as removing
 * one.
 */
function createBatcher(run: (items: readonly string[]) => Promise<void>): {
  readonly add: (item: string) => Promise<void>;
  readonly idle: () => Promise<void>;
} {
  let waiting: string[] = [];
  let next: Promise<void> | null = null;
  let current: Promise<unknown> = Promise.resolve();
  const add = (item: string): Promise<void> => {
    waiting.push(item);
    next ??= current.then(() => {
      const items = waiting;
      waiting = [];
      next = null;
      const done = run(items);
      current = done.catch(() => undefined);
      return done;
    });
    return next;
  };
  return {
    add,
    idle: async () => {
      await next?.catch(() => undefined);
      await current;
    },
  };
}

/** Wraps synchronous code in a promise, so that errors become rejections. */
async function promised<T>(work: () => T): Promise<T> {
  return work();
}

const hashOf = derived((state: NodeNetworkState): string =>
  createHash('sha256').update(JSON.stringify(state)).digest('hex'),
);

function checkedId(endpointId: string): string {
  if (!/^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$/.test(endpointId))
    throw badState(`${JSON.stringify(endpointId)} is not the ID of an endpoint`);
  return endpointId;
}

function checkedIp(text: string): CheckedPort['hostIp'] {
  const ip = parseIp(text);
  if (ip === null) throw badState(`${JSON.stringify(text)} is not a valid host address`);
  return ip;
}
