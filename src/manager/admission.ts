import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Random } from '../base/random.ts';
import { Secret } from '../base/secret.ts';
import { Draft, patch, put } from '../cluster/decide/draft.ts';
import { formerManagers } from '../cluster/decide/nodes.ts';
import { newNode } from '../cluster/decide/node-facts.ts';
import { decideReturn, type ReturningNode } from '../cluster/decide/restore.ts';
import { allOf, get, type View } from '../cluster/state/view.ts';
import type { ClusterTrust } from '../model/cluster-trust.ts';
import type { ClusterTuning } from '../model/cluster-tuning.ts';
import { seenAt } from '../model/node-addresses.ts';
import type { ClusterObject } from '../model/objects.ts';
import type { Change } from '../model/transaction.ts';
import {
  checkPublicKey,
  clusterIdOf,
  createCa,
  crossSign,
  issueCertificate,
  keyDigestOf,
  type NodeIdentity,
  type NodeRole,
  trustDigestOf,
} from '../trust/certificate.ts';
import type { Permission } from '../model/access/user.ts';
import { newAccessToken } from '../trust/access-token.ts';
import { createToken, derivedToken, isSecretOf } from '../trust/join-token.ts';
import { makeUnlockKey } from './store/key-file.ts';
import type { Planner } from './planner.ts';
import type { ClusterStore } from './store/store.ts';

const dayMs = 24 * 60 * 60 * 1000;
export const certificateMsUsual = 7 * dayMs;
const tokenMs = dayMs;
/** Invalid tokens per address and minute; after that, the address has to wait for the next minute. */
const triesMax = 10;
const triesMs = 60_000;
const triersMax = 10_000;
const tokensMax = 100;
/** Nodes that can join with one token. */
const usesMax = 100;

type AdmissionRequest = {
  readonly tokenId: string;
  readonly secret: Secret;
  readonly hostname: string;
  readonly publicKey: string;
  /** The client's address. */
  readonly origin: string;
  /** Called once the token has been accepted; throws if the node can't join for another reason. */
  readonly check?: (role: NodeRole) => void | Promise<void>;
  /** The manager that the client has reached, and at which address. */
  readonly joined?: { readonly nodeId: string; readonly address: string };
};

type AdmissionOptions = {
  readonly store: ClusterStore;
  readonly planner: Planner;
  readonly clock: Clock;
  readonly random: Random;
};

/**
 * Who belongs to the cluster: its CA, join tokens, and the certificates of nodes. All of it is in the store,
 * so every manager can sign.
 */
export class Admission {
  readonly #options: AdmissionOptions;
  #tries = new Map<string, number>();
  #triesUntilMs = 0;

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /**
   * Gives the cluster its CA, unless it has one, with this node as its first manager. Returns the cluster's
   * id.
   */
  async begin(nodeId: string, memberId: string): Promise<string> {
    const { planner, store, clock, random } = this.#options;
    const { clusterId } = store.cluster();
    const ca = createCa({ clusterId, nowMs: clock.nowMs(), random });
    const trust: ClusterTrust = {
      caCertificate: ca.certificate,
      caKey: ca.privateKey.reveal(),
      tokens: [],
    };
    await planner.submit((view) => {
      const cluster = clusterOf(view);
      const node = get(view, 'node', nodeId);
      // NOTE: a store that an earlier release has restored has the CA of another cluster.
      const hasCa =
        cluster.trust !== undefined && clusterIdOf(cluster.trust.caCertificate) === clusterId;
      return {
        changes: [
          ...(hasCa ? [] : [patch<'cluster'>(cluster, { trust })]),
          ...(node === undefined ? [] : [patch<'node'>(node, { memberId, role: 'manager' })]),
        ],
        result: null,
      };
    });
    return clusterId;
  }

  /** The CA's certificate. Errors: MANAGER_NO_CLUSTER. */
  caCertificate(): string {
    return this.#trust().caCertificate;
  }

  /** The CAs that nodes have to trust, PEM. */
  trustedCas(): string {
    return trustedCasOf(this.#trust());
  }

  trustDigest(): string {
    return trustDigestOf(this.trustedCas());
  }

  isRotating(): boolean {
    return allOf(this.#options.store.view(), 'cluster')[0]?.trust?.formerCas !== undefined;
  }

  /**
   * Begins to replace the CA. Join tokens become invalid, because they name the old one. Errors:
   * MANAGER_CA_ROTATING.
   */
  async rotateCa(): Promise<void> {
    const { planner, store, clock, random } = this.#options;
    const { clusterId } = store.cluster();
    const at = { clusterId, nowMs: clock.nowMs(), random };
    const ca = createCa(at);
    await planner.submit((view) => {
      const cluster = clusterOf(view);
      const trust = trustOf(cluster);
      if (trust.formerCas !== undefined) throw rotating();
      const old = { certificate: trust.caCertificate, privateKey: new Secret(trust.caKey) };
      const crossCertificate = crossSign({ ...at, old, certificate: ca.certificate });
      const next: ClusterTrust = {
        ...trust,
        caCertificate: ca.certificate,
        caKey: ca.privateKey.reveal(),
        formerCas: [{ certificate: old.certificate, crossCertificate }],
        tokens: [],
      };
      return { changes: [patch<'cluster'>(cluster, { trust: next })], result: null };
    });
  }

  /** Called when all nodes trust exactly `trustedCas`: the old CA is removed, or the rotation is complete. */
  async continueRotation(): Promise<void> {
    await this.#options.planner.submit((view) => {
      const cluster = clusterOf(view);
      const { formerCas = [], ...trust } = trustOf(cluster);
      const next = formerCas.length > 0 ? { ...trust, formerCas: [] } : trust;
      return { changes: [patch<'cluster'>(cluster, { trust: next })], result: null };
    });
  }

  /** The key that unlocks managers after a restart; null without autolock. */
  unlockKey(): Secret | null {
    const { unlockKey = null } = this.#trust();
    return unlockKey === null ? null : new Secret(unlockKey);
  }

  /** Changes the settings that are given. Enabling autolock twice keeps the key, unless `isRotation`. */
  async update(wanted: {
    readonly isAutolocked?: boolean | undefined;
    readonly isRotation?: boolean | undefined;
    readonly certificateMs?: number | undefined;
    readonly heartbeatMs?: number | undefined;
    /** null removes it. */
    readonly tuning?: ClusterTuning | null | undefined;
  }): Promise<void> {
    const { planner, random } = this.#options;
    const made = makeUnlockKey((count) => random.bytes(count)).reveal();
    await planner.submit((view) => {
      const cluster = clusterOf(view);
      const trust = trustOf(cluster);
      const { isAutolocked, isRotation = false, certificateMs, heartbeatMs, tuning } = wanted;
      const unlockKey = isRotation || trust.unlockKey == null ? made : trust.unlockKey;
      const next = {
        ...trust,
        ...(isAutolocked === undefined ? {} : { unlockKey: isAutolocked ? unlockKey : null }),
        ...(certificateMs === undefined ? {} : { certificateMs }),
      };
      const fields = {
        trust: next,
        ...(heartbeatMs === undefined ? {} : { heartbeatMs }),
        ...(tuning === undefined
          ? {}
          : { tuning: tuning === null ? {} : { ...cluster.tuning, ...tuning } }),
      };
      return { changes: [patch<'cluster'>(cluster, fields)], result: null };
    });
  }

  /** Creates a token. Earlier ones are valid until they expire, or are revoked with `isRotation`. */
  async createToken(
    role: NodeRole,
    { isRotation }: { readonly isRotation: boolean },
  ): Promise<{ readonly text: Secret; readonly expiresMs: number }> {
    const { planner, clock, random } = this.#options;
    const nowMs = clock.nowMs();
    const expiresMs = nowMs + tokenMs;
    const caDigest = keyDigestOf(this.caCertificate());
    const { text, known } = createToken({ role, caDigest, expiresMs, random });
    const token = { ...known, usesLeft: usesMax };
    await planner.submit((view) => {
      const cluster = clusterOf(view);
      const trust = trustOf(cluster);
      const tokens = trust.tokens.filter(
        (one) => one.expiresMs > nowMs && !(isRotation && one.role === role),
      );
      const next = { ...trust, tokens: [...tokens, token].slice(-tokensMax) };
      return { changes: [patch<'cluster'>(cluster, { trust: next })], result: null };
    });
    return { text, expiresMs };
  }

  /** For clients that read tokens with the settings, again and again. It only creates one when it has to. */
  async standingToken(role: NodeRole): Promise<Secret> {
    const { planner, clock } = this.#options;
    const nowMs = clock.nowMs();
    const { result } = await planner.submit((view, idGenerator) => {
      const cluster = clusterOf(view);
      const trust = trustOf(cluster);
      const ca = { digest: keyDigestOf(trust.caCertificate), key: new Secret(trust.caKey) };
      const valid = trust.tokens.filter((one) => one.expiresMs > nowMs);
      const standing = valid
        .filter((one) => one.role === role && one.expiresMs > nowMs + tokenMs / 2 && one.usesLeft !== 0)
        .find((one) => derivedToken(one, ca).known.secretHash === one.secretHash);
      const made = { id: idGenerator.id().slice(0, 8), role, expiresMs: nowMs + tokenMs };
      const { text, known } = derivedToken(standing ?? made, ca);
      const tokens = [...valid, { ...known, usesLeft: usesMax }].slice(-tokensMax);
      const added = patch<'cluster'>(cluster, { trust: { ...trust, tokens } });
      return { changes: standing === undefined ? [added] : [], result: text };
    });
    return result;
  }

  /** Creates a token for a user. `isRotation`: revokes all earlier ones. */
  async createAccess(
    permission: Permission,
    { isRotation, lifetimeMs }: { readonly isRotation: boolean; readonly lifetimeMs: number },
  ): Promise<{ readonly text: Secret; readonly expiresMs: number }> {
    const { planner, clock, random } = this.#options;
    const nowMs = clock.nowMs();
    const expiresMs = nowMs + lifetimeMs;
    const { text, known } = newAccessToken('swarm', random, expiresMs);
    await planner.submit((view) => {
      const cluster = clusterOf(view);
      const { access = [], ...trust } = trustOf(cluster);
      const valid = isRotation ? [] : access.filter((one) => one.expiresMs > nowMs);
      const next = { ...trust, access: [...valid, { ...known, permission }].slice(-tokensMax) };
      return { changes: [patch<'cluster'>(cluster, { trust: next })], result: null };
    });
    return { text, expiresMs };
  }

  /**
   * Admits a node with a valid token, and gives it an id and a certificate for its key.
   * Errors: MANAGER_JOIN_REFUSED, the same for every invalid token; MANAGER_JOIN_TOO_OFTEN; TRUST_BAD_KEY; those of
   * `check`.
   */
  async admit(
    request: AdmissionRequest,
  ): Promise<{ readonly identity: NodeIdentity; readonly certificate: string }> {
    const { planner, store } = this.#options;
    const role = this.roleFor(request);
    checkPublicKey(request.publicKey);
    await request.check?.(role);
    const { result: nodeId } = await planner.submit((view, idGenerator) => {
      const id = idGenerator.id();
      const node = {
        ...newNode(id, role),
        hostname: request.hostname,
        ...(role === 'manager' ? { memberId: id } : {}),
      };
      return {
        changes: [put(node), useToken(view, request.tokenId), ...noteJoinAddress(view, request)],
        result: id,
      };
    });
    const { clusterId } = store.cluster();
    const identity = { clusterId, role, nodeId, memberId: role === 'manager' ? nodeId : null };
    return { identity, certificate: this.certify(identity, request.publicKey) };
  }

  /** Like `admit`, for a node that keeps its ID. Errors: also those of `decideReturn`. */
  async readmit(request: AdmissionRequest & ReturningNode): ReturnType<Admission['admit']> {
    const { planner, store } = this.#options;
    const role = this.roleFor(request);
    checkPublicKey(request.publicKey);
    await request.check?.(role);
    const { clusterId, incarnation } = store.cluster();
    const { result: memberId } = await planner.submit((view, idGenerator) => {
      const id = role === 'manager' ? idGenerator.id() : null;
      const draft = new Draft(view, 0);
      draft.apply(decideReturn(view, request, { memberId: id, incarnation }));
      draft.apply([useToken(draft.view, request.tokenId)]);
      return { changes: draft.changes(), result: id };
    });
    const identity = { clusterId, role, nodeId: request.nodeId, memberId };
    return { identity, certificate: this.certify(identity, request.publicKey) };
  }

  /**
   * A new certificate for a node that is still part of the cluster, and still has its role.
   * Errors: MANAGER_NODE_NOT_KNOWN if it was removed; MANAGER_ROLE_CHANGED.
   */
  renew(identity: NodeIdentity, publicKey: string): string {
    if (this.identityNow(identity).role !== identity.role)
      throw new AppError({
        code: 'MANAGER_ROLE_CHANGED',
        message: `node ${identity.nodeId} is no longer a ${identity.role}`,
      });
    return this.certify(identity, publicKey);
  }

  /**
   * The identity of an authenticated node according to the store: its role may have changed since it got its
   * certificate. Errors: MANAGER_NODE_NOT_KNOWN if it was removed.
   */
  identityNow(identity: NodeIdentity): NodeIdentity {
    const { store } = this.#options;
    const { nodeId, clusterId } = identity;
    const node = get(store.view(), 'node', nodeId);
    if (node === undefined || clusterId !== store.cluster().clusterId)
      throw new AppError({
        code: 'MANAGER_NODE_NOT_KNOWN',
        message: `node ${nodeId} is not part of this cluster, or was removed from it`,
        hint: 'on that node: flotilla swarm leave --force, then join again',
      });
    const { role } = node;
    const memberId = role === 'manager' ? (node.memberId ?? identity.memberId) : null;
    return { clusterId, nodeId, role, memberId };
  }

  /** Makes a manager another member of the store, unless it has changed its role or its member ID meanwhile. */
  async renewMemberId(nodeId: string, formerId: string): Promise<void> {
    await this.#options.planner.submit((view, idGenerator) => {
      const node = get(view, 'node', nodeId);
      const isDue = node?.role === 'manager' && node.memberId === formerId;
      return {
        changes: isDue ? [patch<'node'>(node, { memberId: idGenerator.id() })] : [],
        result: null,
      };
    });
  }

  /** The nodes that other nodes must not trust as managers, although they may have a certificate. */
  formerManagers(members: readonly string[]): readonly string[] {
    return formerManagers(this.#options.store.view(), members);
  }

  /** Errors: TRUST_BAD_KEY. */
  certify(identity: NodeIdentity, publicKey: string): string {
    const { clock, random } = this.#options;
    return certifiedBy(this.#trust(), { identity, publicKey, nowMs: clock.nowMs(), random });
  }

  #trust(): ClusterTrust {
    return trustOf(clusterOf(this.#options.store.view()));
  }

  /** Checks a join token. Errors: MANAGER_JOIN_REFUSED, MANAGER_JOIN_TOO_OFTEN. */
  roleFor(request: {
    readonly tokenId: string;
    readonly secret: Secret;
    readonly origin: string;
  }): NodeRole {
    const nowMs = this.#options.clock.nowMs();
    this.#refuseGuessing(request.origin);
    const token = this.#trust().tokens.find((one) => one.id === request.tokenId);
    if (token !== undefined && isSecretOf(token, request.secret) && token.expiresMs > nowMs)
      return token.role;
    this.#noteFailure(request.origin);
    throw joinRefused();
  }

  /** NOTE: whoever has many addresses must not keep others from joining: the oldest one is forgotten. */
  #noteFailure(origin: string): void {
    const [oldest] = this.#tries.keys();
    if (this.#tries.size >= triersMax && oldest !== undefined) this.#tries.delete(oldest);
    this.#tries.set(origin, (this.#tries.get(origin) ?? 0) + 1);
  }

  /** Errors: MANAGER_JOIN_TOO_OFTEN. */
  #refuseGuessing(origin: string): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs > this.#triesUntilMs) {
      this.#tries = new Map();
      this.#triesUntilMs = nowMs + triesMs;
    }
    if ((this.#tries.get(origin) ?? 0) < triesMax) return;
    throw new AppError({
      code: 'MANAGER_JOIN_TOO_OFTEN',
      message: `too many attempts with invalid join tokens from ${origin}`,
      hint: 'wait a minute, then use a new token: flotilla swarm join-token worker on a manager',
    });
  }
}

export function trustedCasOf({ caCertificate, formerCas = [] }: ClusterTrust): string {
  return [caCertificate, ...formerCas.map((one) => one.certificate)].join('');
}

/** The certificate of a node, with those that nodes need to check it while the CA is being replaced. */
export function certifiedBy(
  { caCertificate, caKey, certificateMs = certificateMsUsual, formerCas = [] }: ClusterTrust,
  node: Omit<Parameters<typeof issueCertificate>[0], 'ca' | 'lifetimeMs'>,
): string {
  const ca = { certificate: caCertificate, privateKey: new Secret(caKey) };
  const certificate = issueCertificate({ ...node, ca, lifetimeMs: certificateMs });
  return [certificate, ...formerCas.map((one) => one.crossCertificate)].join('');
}

/** A manager behind NAT has no other way to learn its public address. */
function noteJoinAddress(view: View, { joined }: AdmissionRequest): Change[] {
  const node = get(view, 'node', joined?.nodeId ?? '');
  if (joined === undefined || node === undefined || node.address === joined.address) return [];
  return [patch<'node'>(node, { seenAddresses: seenAt(node, joined.address) })];
}

function useToken(view: View, tokenId: string): Change {
  const cluster = clusterOf(view);
  const trust = trustOf(cluster);
  const token = trust.tokens.find((one) => one.id === tokenId);
  // NOTE: checked again, because it may have been used up or rotated meanwhile.
  if (token === undefined || token.usesLeft === 0) throw joinRefused();
  const used = { ...token, usesLeft: (token.usesLeft ?? usesMax) - 1 };
  const tokens = trust.tokens.map((one) => (one === token ? used : one));
  return patch<'cluster'>(cluster, { trust: { ...trust, tokens } });
}

function clusterOf(view: View): ClusterObject {
  const [cluster] = allOf(view, 'cluster');
  if (cluster === undefined) throw noCluster();
  return cluster;
}

function trustOf({ trust }: ClusterObject): ClusterTrust {
  if (trust === undefined) throw noCluster();
  return trust;
}

function joinRefused(): AppError {
  return new AppError({
    code: 'MANAGER_JOIN_REFUSED',
    message: `the join token is invalid, has expired, was rotated, or was used by ${usesMax} nodes`,
    hint: 'create a new one on a manager: flotilla swarm join-token worker',
  });
}

function rotating(): AppError {
  return new AppError({
    code: 'MANAGER_CA_ROTATING',
    message: 'the CA is already being replaced: some nodes have no certificate of the new one yet',
    hint: 'start the nodes that are down, or remove them: flotilla node ls',
  });
}

function noCluster(): AppError {
  return new AppError({
    code: 'MANAGER_NO_CLUSTER',
    message: 'this node is not part of a cluster yet',
    hint: 'flotilla swarm init',
  });
}
