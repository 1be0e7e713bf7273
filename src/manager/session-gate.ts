import { parseIp } from '../base/cidr.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { patch } from '../cluster/decide/draft.ts';
import { bootIdsMax, type NodeIntroduction } from '../cluster/decide/node-facts.ts';
import { allOf, get } from '../cluster/state/view.ts';
import { otherAddressesOf, seenAt, usableAddresses } from '../model/node-addresses.ts';
import { explainRefusal, type Refusal, type RefusalReason } from '../model/problems/refusals.ts';
import type { ManagerEnd, NodeFacts } from '../wire/session.ts';
import type { AgentSession } from './agent-session.ts';
import type { Planner } from './planner.ts';
import type { ClusterStore } from './store/store.ts';

type GateOptions = {
  readonly store: ClusterStore;
  readonly planner: Planner;
  readonly clock: Clock;
  readonly log: Log;
  readonly sessionOf: (nodeId: string) => AgentSession | undefined;
};

/** A living node answers the leader's heartbeat every second. */
const livingMs = 3_000;
const checkMs = 100;
/** A refused machine tries again every few seconds. */
const refusalMs = 15_000;

/** Decides which machines get a session, and remembers those that this manager has turned away. */
export class SessionGate {
  readonly #options: GateOptions;
  readonly #refusals = new Map<string, Refusal & { readonly timeMs: number }>();

  constructor(options: GateOptions) {
    this.#options = options;
  }

  /** Calls back with null if the machine is admitted. That only takes time if another boot has the node's session. */
  decide(end: ManagerEnd, facts: NodeFacts, done: (reason: RefusalReason | null) => void): void {
    const { store, clock, sessionOf } = this.#options;
    const { nodeId, address, bootId } = facts;
    if (end.peer === null) return done(null);
    // NOTE: all other nodes configure their networks with the address, and reject the whole state if it is invalid.
    if (end.peer.nodeId !== nodeId || (address !== undefined && parseIp(address) === null))
      return done('invalid');
    const node = get(store.view(), 'node', nodeId);
    if (node === undefined) return done('removed');
    if (node.copyBootIds?.includes(bootId) === true) return done('copy');
    // An earlier boot that is still running is the original: the copy came while it was out of contact.
    if (node.formerBootIds?.includes(bootId) === true) return done(null);
    const askedMs = clock.monotonicMs();
    const check = (): void => {
      const rival = sessionOf(nodeId);
      if (
        rival === undefined ||
        rival.bootId === bootId ||
        clock.monotonicMs() - rival.heardMs() >= livingMs
      )
        return done(null);
      // A busy leader may read the last bytes of a machine only after that has rebooted.
      if (rival.heardMs() - askedMs < livingMs / 2) return void clock.after(checkMs, check, true);
      this.#noteCopy(facts);
      done('copy');
    };
    check();
  }

  /** What an admitted node has said about itself, with the addresses at which others may find it. */
  withAddresses(end: ManagerEnd, facts: NodeFacts): NodeFacts & NodeIntroduction {
    if (end.address === undefined) return facts;
    const view = this.#options.store.view();
    const node = get(view, 'node', facts.nodeId);
    // A relayed session comes from the manager that relays it.
    const isRelayed = allOf(view, 'node').some(
      (one) =>
        one.role === 'manager' &&
        one !== node &&
        [one.address, ...otherAddressesOf(one)].includes(end.address ?? ''),
    );
    const address = facts.address ?? null;
    const seenAddresses = seenAt(
      node?.address === address ? node : { address },
      isRelayed ? '' : end.address,
    );
    return { ...facts, hostAddresses: usableAddresses(facts.hostAddresses ?? []), seenAddresses };
  }

  refuse(end: ManagerEnd, reason: RefusalReason): void {
    this.noteRefusal({ nodeId: end.peer?.nodeId ?? '', address: end.address ?? '', reason });
    if (end.refuse === undefined) end.close();
    else end.refuse(reason);
  }

  /** In: only an ID that the cluster's CA has signed. */
  readonly noteRefusal = (refusal: Refusal): void => {
    const { clock, log } = this.#options;
    const { nodeId, address, reason } = refusal;
    if (!this.refusals().some((one) => one.nodeId === nodeId && one.reason === reason))
      log.warn('manager.node-refused', { node: nodeId, address, reason: explainRefusal(reason).why });
    this.#refusals.set(nodeId, { ...refusal, timeMs: clock.monotonicMs() });
  };

  readonly refusals = (): readonly Refusal[] => {
    for (const [nodeId, { timeMs }] of this.#refusals)
      if (this.#options.clock.monotonicMs() - timeMs > refusalMs) this.#refusals.delete(nodeId);
    return Array.from(this.#refusals.values(), ({ nodeId, address, reason }) => ({
      nodeId,
      address,
      reason,
    }));
  };

  /** The copy must also stay out while the original restarts, and under the next leader. */
  #noteCopy({ nodeId, bootId }: NodeFacts): void {
    const { planner, log } = this.#options;
    planner
      .submit((view) => {
        const node = get(view, 'node', nodeId);
        const copyBootIds = [...(node?.copyBootIds ?? []), bootId.slice(0, 64)].slice(-bootIdsMax);
        return {
          changes: node === undefined ? [] : [patch<'node'>(node, { copyBootIds })],
          result: null,
        };
      })
      .catch((error: unknown) => log.warn('manager.copy-not-noted', { error: String(error) }));
  }
}
