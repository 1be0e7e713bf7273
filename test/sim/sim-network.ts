import { randomBelow } from '../../src/base/random.ts';
import type { Random } from '../../src/base/random.ts';
import { decodeEnvelope, encodeEnvelope } from '../../src/manager/store/message-codec.ts';
import type { Envelope, Lane } from '../../src/manager/store/member-messages.ts';
import type { Scheduler } from './scheduler.ts';

export type NetworkFaults = {
  dropRate: number;
  /** Only messages of the consensus core: the others use connections, which don't duplicate anything. */
  repeatRate: number;
  slowRate: number;
  delayMs: number;
  slowMs: number;
  /** Larger messages are rejected before they are parsed. */
  messageBytesMax: number;
  /** The probability that a member notices a lost connection. */
  noticeRate: number;
  /** Messages are encoded and decoded, as on a real network. */
  isEncoded: boolean;
};

/**
 * The network between members: it loses, duplicates, delays and reorders messages, and can be partitioned,
 * also in one direction.
 */
export class SimNetwork {
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly faults: NetworkFaults;
  /** Interrupted connections, as `from>to`. */
  readonly cut: Set<string> = new Set();
  readonly #receivers: Map<string, (envelope: Envelope) => void> = new Map();
  readonly #lost: Map<string, (other: string) => void> = new Map();
  /** Where each member listens. */
  readonly addresses: Map<string, string> = new Map();
  /** Members send as version 0.3.0 does: they don't tell their address, and tell a learner of every commit. */
  hasOldSenders = false;
  /** Selects messages that never arrive. */
  isLost: ((envelope: Envelope) => boolean) | null = null;
  sentCount = 0;
  /**
   * The time that a chunk of a snapshot takes on the only slow link, which transfers them one after the
   * other.
   */
  chunkMs = 0;
  #linkFreeMs = 0;
  /** Called for each chunk of a snapshot that is sent. */
  onChunk: ((from: string, to: string) => void) | null = null;

  constructor(scheduler: Scheduler, random: Random, faults: NetworkFaults) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.faults = faults;
  }

  /** The addresses that a new member knows: those of the first members, and of all that have started so far. */
  invitation(firstVoters: readonly string[]): ReadonlyMap<string, string> {
    return new Map([...firstVoters.map((id) => [id, id] as const), ...this.addresses]);
  }

  attach(member: string, receive: (envelope: Envelope) => void, lost: (other: string) => void): void {
    this.#receivers.set(member, receive);
    this.#lost.set(member, lost);
  }

  /** The process has exited: its connections are closed, which the others usually notice. */
  detach(member: string): void {
    if (!this.#receivers.delete(member)) return;
    for (const [other, lost] of this.#lost) {
      if (
        other !== member &&
        !this.cut.has(`${member}>${other}`) &&
        this.#random.float() < this.faults.noticeRate
      )
        this.#scheduler.after(this.#random.float() * 5, () => lost(member));
    }
    this.#lost.delete(member);
  }

  send(envelope: Envelope, _lane: Lane): void {
    this.sentCount += 1;
    const { faults } = this;
    const random = this.#random;
    if (this.cut.has(`${envelope.from}>${envelope.to}`) || random.float() < faults.dropRate) return;
    if (this.isLost?.(envelope) === true) return;
    let sent = envelope;
    if (faults.isEncoded || envelope.message.kind === 'snapshot-chunk') {
      const bytes = encodeEnvelope(envelope);
      if (bytes.length > faults.messageBytesMax) return;
      sent = decodeEnvelope(bytes);
    }
    if (envelope.message.kind === 'snapshot-chunk') this.onChunk?.(envelope.from, envelope.to);
    this.#deliver(sent);
    if (envelope.message.kind === 'raft' && random.float() < faults.repeatRate) this.#deliver(sent);
  }

  /** Suspends the slow link. */
  pauseLink(ms: number): void {
    this.#linkFreeMs = Math.max(this.#linkFreeMs, this.#scheduler.nowMs) + ms;
  }

  #deliver(envelope: Envelope): void {
    const { faults } = this;
    const isOnSlowLink = this.chunkMs > 0 && envelope.message.kind === 'snapshot-chunk';
    if (isOnSlowLink) this.pauseLink(this.chunkMs);
    const delayMs = isOnSlowLink
      ? this.#linkFreeMs - this.#scheduler.nowMs
      : this.#random.float() < faults.slowRate
        ? randomBelow(this.#random, faults.slowMs)
        : 0.05 + this.#random.float() * faults.delayMs;
    this.#scheduler.after(delayMs, () => {
      if (!this.cut.has(`${envelope.from}>${envelope.to}`)) this.#receivers.get(envelope.to)?.(envelope);
    });
  }
}
