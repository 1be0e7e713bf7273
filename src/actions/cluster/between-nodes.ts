import type { Duplex } from 'node:stream';
import {
  findUnneededImages,
  admitNode,
  announceRestore,
  announceShutdown,
  announceStop,
  answerCall,
  callLeader,
  clusterCa,
  locateLeader,
  openSession,
  openVersion01Session,
  provideImage,
  readmitNode,
  relayToLeader,
  renewCertificate,
  sendHeartbeat,
  takeRole,
} from '../../api/membership.ts';
import { AppError } from '../../base/app-error.ts';
import { Secret } from '../../base/secret.ts';
import { keptNames, nodeOfAddress, recordTtlSeconds } from '../../model/dns-records/kept-name.ts';
import type { ValueOf } from '../../base/shape.ts';
import { SharedWork } from '../../base/shared-work.ts';
import type { NetworkObject } from '../../model/objects.ts';
import { checkPublicKey, type NodeIdentity } from '../../trust/certificate.ts';
import { type Action, managerAction } from '../action.ts';
import type { Serve } from '../node.ts';
import type { ManagerContext } from '../context.ts';
import { copyFromAnyNode } from '../images/node-images.ts';
import { networkOverlaps } from '../networks/network-overlaps.ts';
import { callHere } from '../../membership/leader-calls.ts';
import {
  changeMembers,
  managersOf,
  otherManagerAddresses,
  remoteLeaderOf,
} from '../../membership/leader.ts';
import { notAdmitted, provenNode, returningNode } from '../admit-caller.ts';
import { serveRelay } from '../../membership/relay.ts';
import { removeFormerSelves, renewOutdatedMember } from './returning-managers.ts';
import { imagesOfNode } from '../../cluster/view/assignment.ts';
import { remainingOn } from '../../cluster/decide/departures/remaining.ts';
import { unneededImages } from '../../cluster/decide/unneeded-images.ts';

/** What managers do for other nodes. */
export const betweenNodeActions: readonly Action[] = [
  managerAction(clusterCa, async ({ admission, clock }) => ({
    certificate: admission.caCertificate(),
    nowMs: clock.nowMs(),
  })),
  managerAction(locateLeader, async ({ admission, store, queries }, { body }, { peer }) => {
    admission.roleFor({ ...body, secret: new Secret(body.secret), origin: peer?.address ?? '' });
    return otherManagerAddresses(store, queries.all('node'))[remoteLeaderOf(store) ?? ''] ?? [];
  }),
  managerAction(admitNode, async (context, { body }, { peer }) => {
    const { hostname, hostSubnets = [] } = body;
    let { address } = body;
    const origin = peer?.address ?? '';
    const admitted = await context.admission.admit({
      ...body,
      secret: new Secret(body.secret),
      origin,
      joined: { nodeId: context.nodeId, address: body.leaderAddress ?? '' },
      check: async (role) => {
        requireStore(context, { ...body, role });
        refuseOverlaps(context.queries.all('network'), { hostname, hostSubnets });
        if (role !== 'manager' || body.callBack === undefined) return;
        const { callBack } = await import('../../membership/call-back.ts');
        address = await callBack({ ...body.callBack, address, origin }, context.clock);
      },
    });
    if (admitted.identity.role === 'manager') await removeFormerSelves(context, { hostname, address });
    return { ...(await welcome(context, admitted, { ...body, address })), address };
  }),
  managerAction(readmitNode, async (context, { body }, { peer }) => {
    const { admission, store } = context;
    const admitted = await admission.readmit({
      ...body,
      secret: new Secret(body.secret),
      origin: peer?.address ?? '',
      isProven: peer?.problem === null && peer.identity?.nodeId === body.nodeId,
      hasExpired: peer?.problem === 'CERT_HAS_EXPIRED' && peer.identity?.nodeId === body.nodeId,
      check: (role) => requireStore(context, { ...body, role }),
    });
    const ca = admission.trustedCas();
    return { ...(await welcome(context, admitted, body)), ca, incarnation: store.cluster().incarnation };
  }),
  managerAction(announceRestore, async ({ store, splits }, { body }, caller) => {
    // NOTE: the store of this manager doesn't know the other one.
    if (provenNode(caller).role !== 'manager') throw notAdmitted('only managers may ask for this');
    splits?.noteRestore(body);
    return { incarnation: store.cluster().incarnation };
  }),
  managerAction(renewCertificate, async ({ admission, store, clock }, { body }, caller) => ({
    certificate: admission.renew(returningNode(caller, clock.nowMs()), body.publicKey),
    managers: managersOf(store),
  })),
  managerAction(takeRole, async (context, { body }, caller) => {
    const { admission, store, clock, log } = context;
    const former = returningNode(caller, clock.nowMs());
    checkPublicKey(body.publicKey);
    await renewOutdatedMember(context, former, { hasLostLog: body.hasLostLog === true });
    const identity = admission.identityNow(former);
    const { role, memberId } = identity;
    const { address, featureLevel } = body;
    requireStore(context, { ...body, role, hostname: address });
    const isNew = memberId !== former.memberId;
    if (isNew) log.info('cluster.role-taken', { node: identity.nodeId, role });
    if (isNew && former.memberId !== null)
      await changeMembers(store, { kind: 'remove', memberId: former.memberId }, clock);
    if (isNew && memberId !== null)
      await changeMembers(store, { kind: 'join', memberId, address, featureLevel }, clock);
    return {
      role,
      memberId,
      // NOTE: both at once: the CA may be replaced while the members change.
      certificate: admission.certify(identity, body.publicKey),
      ca: admission.trustedCas(),
      incarnation: store.cluster().incarnation,
      managers: managersOf(store),
      ...invitationFor(context, isNew ? memberId : null),
    };
  }),
  managerAction(callLeader, async ({ ownWriters, store }, { body }, { signal }) => {
    const result = await callHere(ownWriters, { ...body, signal });
    return { result, revision: store.view().revision };
  }),
  ...[openSession, openVersion01Session].map((operation) =>
    managerAction(operation, async ({ sessions }, _, caller): Promise<Serve> => {
      const peer = provenNode(caller);
      return async (socket, head, framing) =>
        sessions?.open(peer, { socket, head, framing }, caller.peer?.address);
    }),
  ),
  managerAction(relayToLeader, async ({ store, queries }, _, caller) => {
    if (queries.get('node', provenNode(caller).nodeId) === null)
      throw notAdmitted('this node was removed from the cluster');
    return serveRelay(store, caller.signal);
  }),
  managerAction(sendHeartbeat, async ({ noteHeartbeat }, _, caller) => {
    noteHeartbeat(provenNode(caller).nodeId);
    return {};
  }),
  managerAction(announceStop, async ({ noteStop }, _, caller) => {
    await noteStop(provenNode(caller).nodeId);
    return {};
  }),
  managerAction(announceShutdown, async ({ noteShutdown, queries, clock }, { body }, caller) => {
    const { nodeId } = provenNode(caller);
    await noteShutdown(nodeId, body);
    const movingCount = remainingOn(queries.view(), nodeId).filter(
      (one) => one.state === 'moving',
    ).length;
    const isInDns = queries
      .records(keptNames)
      .some(({ value }) =>
        value.addresses.some((one) => nodeOfAddress(queries.all('node'), one)?.id === nodeId),
      );
    const { countHandovers } = await import('../../cluster/decide/standby/handover.ts');
    const handovers = countHandovers(queries.view(), nodeId, clock.nowMs());
    return { movingCount, ...handovers, ...(isInDns ? { dnsTtlMs: recordTtlSeconds * 1000 } : {}) };
  }),
  managerAction(findUnneededImages, async ({ queries }, { body }, { nodeId }) => {
    if (queries.get('node', nodeId) === null)
      throw notAdmitted('this node was removed from the cluster');
    return { ids: unneededImages(queries.view(), body.images) };
  }),
  managerAction(provideImage, async (context, { id }, caller) => {
    const { nodeId: node } = caller;
    const { queries } = context;
    const image = imagesOfNode(queries.view(), node).get(id);
    // NOTE: a worker must not read the images of other nodes' containers.
    if (image === undefined)
      throw notAdmitted('no container that is assigned to this node uses the image');
    // A registry has another variant for another architecture.
    const architecture = queries.get('node', node)?.architecture;
    const among = queries
      .all('node')
      .filter((one) => image.digest === null || one.architecture === architecture);
    await copies.run(`${node} ${id}`, {
      signal: caller.signal,
      work: (signal) => {
        context.log.info('cluster.image-requested', { node, image: id });
        return copyFromAnyNode(context, { id, node, among, signal });
      },
    });
    return {};
  }),
  managerAction(answerCall, async ({ sessions }, { callId }, caller) => {
    const { nodeId } = provenNode(caller);
    return async (socket: Duplex) => sessions?.answerCall(callId, nodeId, socket);
  }),
];

/** NOTE: a hostile worker could keep the leader busy with many copies of the same image. */
const copies = new SharedWork<void, never>();

async function welcome(
  context: ManagerContext,
  { identity, certificate }: { readonly identity: NodeIdentity; readonly certificate: string },
  node: { readonly hostname: string; readonly address: string; readonly featureLevel: number },
): Promise<ValueOf<typeof admitNode.response.shape>> {
  const { store, clock, log } = context;
  const { memberId, role, nodeId, clusterId } = identity;
  const { hostname, address, featureLevel } = node;
  log.info('cluster.node-admitted', { node: nodeId, role, hostname });
  if (memberId !== null)
    await changeMembers(store, { kind: 'join', memberId, address, featureLevel }, clock);
  const invitation = invitationFor(context, memberId);
  return { nodeId, clusterId, role, certificate, managers: managersOf(store), ...invitation };
}

/** NOTE: this is the only place where the key of the data in etcd leaves the process. Workers are no members. */
function invitationFor(
  { store, etcd }: ManagerContext,
  memberId: string | null,
): Pick<ValueOf<typeof admitNode.response.shape>, 'store' | 'storeAccess'> {
  if (memberId === null) return { store: null };
  const access = etcd === undefined ? {} : { storeAccess: etcd.access().reveal() };
  return { store: store.invite(memberId), ...access };
}

/** Errors: MANAGER_FEATURE_LEVEL if the node would be a manager that can't use the cluster's store. */
function requireStore(
  { etcd }: ManagerContext,
  node: {
    readonly role: NodeIdentity['role'];
    readonly hostname: string;
    readonly stores?: readonly string[] | undefined;
  },
): void {
  if (etcd !== undefined && node.role === 'manager' && node.stores?.includes('etcd') !== true)
    throw withoutEtcd(node.hostname);
}

export function withoutEtcd(hostname: string): AppError {
  return new AppError({
    code: 'MANAGER_FEATURE_LEVEL',
    message: `${hostname} can't be a manager: this swarm keeps its state in etcd, which needs version 0.2`,
    hint: 'upgrade it first; until then, it can be a worker',
  });
}

/** Containers on the node could not reach these subnets any more. Errors: DAEMON_SUBNET_OVERLAP. */
export function refuseOverlaps(
  networks: readonly NetworkObject[],
  node: { readonly hostname: string; readonly hostSubnets: readonly string[] },
): void {
  const found = networkOverlaps(networks, node.hostSubnets);
  const [first] = found;
  if (first === undefined) return;
  const names = found.map((one) => `${one.networkName} (${one.subnet}) and ${one.meets.join(', ')}`);
  throw new AppError({
    code: 'DAEMON_SUBNET_OVERLAP',
    message:
      `networks of the cluster overlap with subnets that ${node.hostname} can reach: ` +
      `${names.join('; ')}`,
    hint:
      `remove the route on ${node.hostname} (ip route), or give network ${first.networkName} ` +
      'another subnet: `ipam` in the compose file, or `addressPools` in the configuration',
  });
}
