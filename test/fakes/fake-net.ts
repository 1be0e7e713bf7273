import { createHash } from 'node:crypto';
import { AppError } from '../../src/base/app-error.ts';
import type { NodeNetworkState, OverlaySupport } from '../../src/model/node-network.ts';
import { checkState } from '../../src/net/checked-state.ts';
import type { Net } from '../../src/net/net.ts';

/** A network without a kernel that passes the same contract tests as the real one (test/net/contract.ts). */
export type FakeNet = Net & {
  /** The current state; null before the first apply and after a purge. */
  readonly state: () => NodeNetworkState | null;
  /** All applied states, oldest first. */
  readonly applied: () => readonly NodeNetworkState[];
  /** Simulates another program that uses a port: `tcp 8080`. */
  readonly holdPort: (port: { readonly port: number; readonly protocol: 'tcp' | 'udp' }) => void;
  readonly releasePort: (port: { readonly port: number; readonly protocol: 'tcp' | 'udp' }) => void;
  /** From now on, the link of this endpoint can't be created. */
  readonly failLink: (endpointId: string) => void;
  /** The next apply fails with this error. */
  readonly failNextApply: (error: AppError) => void;
};

export function createFakeNet(
  options: { readonly hostSubnets?: readonly string[]; readonly overlay?: OverlaySupport } = {},
): FakeNet {
  const namespaces = new Set<string>();
  const foreign = new Set<string>();
  /** The ports that are reserved. */
  let own: ReadonlySet<string> = new Set();
  const brokenLinks = new Set<string>();
  const applied: NodeNetworkState[] = [];
  let state: NodeNetworkState | null = null;
  let failure: AppError | null = null;
  const key = (port: { readonly port: number; readonly protocol: string }): string =>
    `${port.protocol} ${port.port}`;
  const keyOf = (one: { readonly hostPort: number; readonly protocol: string }): string =>
    key({ port: one.hostPort, protocol: one.protocol });
  const inUse = (port: { readonly port: number; readonly protocol: string }): AppError =>
    new AppError({
      code: 'NET_PORT_IN_USE',
      message: `port ${port.port}/${port.protocol} on 0.0.0.0 is in use by another (pid 1)`,
    });
  const linkErrorOf = (endpointId: string): AppError | null =>
    brokenLinks.has(endpointId) && state?.endpoints.some((one) => one.id === endpointId) === true
      ? new AppError({ code: 'NET_CONTAINER_LINK', message: `the link of ${endpointId} failed` })
      : null;
  const pathOf = (endpointId: string): string => {
    if (!/^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$/.test(endpointId))
      throw new AppError({
        code: 'NET_BAD_STATE',
        message: `${JSON.stringify(endpointId)} is not the ID of an endpoint`,
      });
    return `/fake/netns/${endpointId}`;
  };
  return {
    createNamespace: async (endpointId) => {
      const path = pathOf(endpointId);
      const isNew = !namespaces.has(endpointId);
      namespaces.add(endpointId);
      return { path, isNew };
    },
    setMacvlanLinks: async () => undefined,
    removeNamespace: async (endpointId) => {
      pathOf(endpointId);
      namespaces.delete(endpointId);
    },
    checkTraffic: async () => [],
    listNamespaces: async () => [...namespaces].sort(),
    apply: async (desired) => {
      checkState(desired);
      if (failure !== null) {
        const error = failure;
        failure = null;
        throw error;
      }
      state = desired;
      applied.push(desired);
      own = new Set(
        desired.publishedPorts.map(keyOf).filter((one) => own.has(one) || !foreign.has(one)),
      );
      const taken = desired.publishedPorts.find((one) => !own.has(keyOf(one)));
      if (taken !== undefined) throw inUse({ port: taken.hostPort, protocol: taken.protocol });
      const linkError = desired.endpoints.map((one) => linkErrorOf(one.id)).find((one) => one !== null);
      if (linkError !== undefined) throw linkError;
    },
    checkPortsFree: async (ports) => {
      const taken = ports.find((one) => foreign.has(key(one)) && !own.has(key(one)));
      if (taken !== undefined) throw inUse(taken);
    },
    linkErrorOf,
    paths: {
      isReachable: () => true,
      onChange: () => undefined,
      narrowPaths: () => [],
      reachedNodes: () => [],
      awaitsTunnel: async () => false,
    },
    overlappingLinks: () => [],
    hostSubnets: async () => options.hostSubnets ?? [],
    overlaySupport: async () => options.overlay ?? null,
    status: () => ({
      stateHash: state === null ? '' : createHash('sha256').update(JSON.stringify(state)).digest('hex'),
      repairs: 0,
      repaired: { rules: 0, links: 0, routes: 0, encryption: 0 },
      silentNodes: [],
      portProblems: (state?.publishedPorts ?? [])
        .filter((one) => !own.has(keyOf(one)) && one.hostIp !== '::')
        .map(({ hostPort, protocol }) => ({
          hostPort,
          protocol,
          message: inUse({ port: hostPort, protocol }).message,
        })),
    }),
    close: async () => undefined,
    purge: async () => {
      namespaces.clear();
      own = new Set();
      state = null;
    },
    state: () => state,
    applied: () => applied,
    holdPort: (port) => void foreign.add(key(port)),
    releasePort: (port) => void foreign.delete(key(port)),
    failLink: (endpointId) => void brokenLinks.add(endpointId),
    failNextApply: (error) => {
      failure = error;
    },
  };
}
