import { isDeepStrictEqual } from 'node:util';
import { isAppError, messageOf } from '../../base/app-error.ts';
import type { Pauses } from '../../base/failure.ts';
import type { Controller } from '../../manager/runner.ts';
import { decideRecords, hasFailed, type Health } from '../../model/dns-records/decide-records.ts';
import { type KeptName, keptNames } from '../../model/dns-records/kept-name.ts';
import { hasRecordOf } from '../../model/record.ts';
import type { ManagerContext } from '../context.ts';
import { openZone } from './open-zone.ts';
import { leavingAddresses, probe } from './probe.ts';
import { type AddressRecord, editAndRead, type RecordEdit } from './zone.ts';

/** Times are by the monotonic clock. */
type Watched = { readonly isServing: boolean; readonly sinceMs: number; readonly seenMs: number };
type Read = {
  readonly records: readonly AddressRecord[];
  readonly readMs: number;
  readonly basis: string;
};

const roundMs = 1_000;
/** A leader that has stalled for longer doesn't know what the addresses did meanwhile. */
const gapMsMax = 10_000;
/** Somebody may have edited the records, or revoked the credentials. */
const readEveryMs = 5 * 60_000;
const pauses: Pauses = { firstMs: 2_000, longestMs: 60_000 };

/** Keeps the records of all kept names during one term. Probing goes on while a provider fails. */
export function recordControllers(context: ManagerContext): Controller[] {
  const kept = new KeptRecords(context);
  const { queries } = context;
  const concerns: Controller['concerns'] = ({ events }) =>
    hasRecordOf(
      events.map((one) => one.object),
      keptNames,
    );
  return [
    {
      name: 'dns-probes',
      concerns,
      due: () => (queries.records(keptNames).length === 0 ? [] : [{ key: 'all' }]),
      run: () => kept.watch().then(() => roundMs),
    },
    {
      name: 'dns-records',
      concerns,
      due: () =>
        queries
          .records(keptNames)
          .map(({ key, value }) => ({ key, basis: basisOf(value), pauses, isCancellable: true })),
      run: ({ key }, signal) => kept.keep(key, signal).then(() => roundMs),
      noteFailure: ({ key }, { error }) => kept.noteFailure(key, error),
    },
  ];
}

/** The settings of a name. */
function basisOf({ provider, credentials, addresses }: KeptName): string {
  return JSON.stringify([provider, credentials, addresses]);
}

function withoutFailure(kept: KeptName): KeptName {
  const { failure: _, ...rest } = kept;
  return rest;
}

class KeptRecords {
  readonly #context: ManagerContext;
  /** By address. */
  #watched = new Map<string, Watched>();
  /** By name, and then by address. */
  readonly #addedMs = new Map<string, Map<string, number>>();
  /** By name. A provider is only asked if these records need a change, or are old. */
  readonly #read = new Map<string, Read>();

  constructor(context: ManagerContext) {
    this.#context = context;
  }

  async watch(): Promise<void> {
    const { queries, clock } = this.#context;
    const addresses = queries.records(keptNames).flatMap((one) => one.value.addresses);
    const askedMs = clock.monotonicMs();
    const serving = await probe(this.#context, addresses);
    const next = addresses.map(({ ip }): [string, Watched] => {
      const before = this.#watched.get(ip);
      const isServing = serving.has(ip);
      const isSame = before?.isServing === isServing && askedMs - before.seenMs < gapMsMax;
      return [ip, { isServing, sinceMs: isSame ? before.sinceMs : askedMs, seenMs: askedMs }];
    });
    this.#watched = new Map(next);
  }

  async keep(name: string, signal: AbortSignal): Promise<void> {
    const { queries, clock } = this.#context;
    const kept = queries.record(keptNames, name)?.value;
    if (kept === undefined) return;
    let read = this.#read.get(name);
    const isCurrent = read?.basis === basisOf(kept) && clock.monotonicMs() - read.readMs < readEveryMs;
    if (read === undefined || !isCurrent || this.#editOf(name, kept, read.records) !== null) {
      this.#read.delete(name);
      read = {
        records: await this.#change(name, kept, signal),
        readMs: clock.monotonicMs(),
        basis: basisOf(kept),
      };
      this.#read.set(name, read);
    }
    const listed = read.records.map((one) => one.ip).sort();
    await this.#store(name, kept, (now) => ({
      ...withoutFailure(now),
      addresses: now.addresses.filter((one) => one.node !== null || listed.includes(one.ip)),
      listed,
      failing: this.#failingOf(name, now),
    }));
  }

  async noteFailure(name: string, error: unknown): Promise<void> {
    const { queries, clock } = this.#context;
    const kept = queries.record(keptNames, name)?.value;
    if (kept === undefined) return;
    if (!isAppError(error, 'INGRESS_DNS_FAILED')) throw error;
    const sinceMs = kept.failure?.sinceMs ?? clock.nowMs();
    const failure = { message: messageOf(error), hint: error.hint ?? null, sinceMs };
    await this.#store(name, kept, (now) => ({ ...now, failing: this.#failingOf(name, now), failure }));
  }

  /** Out: the records afterwards. */
  async #change(name: string, kept: KeptName, signal: AbortSignal): Promise<readonly AddressRecord[]> {
    const { clock, log } = this.#context;
    const zone = openZone(this.#context, name, kept);
    const records = await zone.read(signal);
    if (this.#editOf(name, kept, records) === null) return records;
    // Only a leader with a quorum gets this stored. That may take a while, so the decision is made again.
    const isKept = await this.#store(name, kept, (now) => ({ ...now, changedMs: clock.nowMs() }));
    const edit = isKept ? this.#editOf(name, kept, records) : null;
    if (edit === null) return records;
    const after = await editAndRead(zone, edit, signal);
    const addedMs = this.#addedMs.get(name) ?? new Map<string, number>();
    for (const ip of edit.put) addedMs.set(ip, clock.monotonicMs());
    this.#addedMs.set(name, addedMs);
    log.info('ingress.dns-changed', { name, added: edit.put.join(), removed: edit.remove.join() });
    return after;
  }

  /** null: the records are right. */
  #editOf(name: string, kept: KeptName, records: readonly AddressRecord[]): RecordEdit | null {
    const { added, removed } = decideRecords(
      records.map((one) => one.ip),
      this.#healthOf(name, kept),
    );
    return added.length + removed.length === 0 ? null : { put: added, remove: removed };
  }

  /** Without the addresses about which nothing is known. */
  #healthOf(name: string, { addresses }: KeptName): Health[] {
    const nowMs = this.#context.clock.monotonicMs();
    const leaving = leavingAddresses(this.#context, addresses);
    return addresses.flatMap(({ ip }) => {
      const addedAgoMs = nowMs - (this.#addedMs.get(name)?.get(ip) ?? -Infinity);
      if (leaving.has(ip)) return { ip, isServing: false, lastedMs: Infinity, addedAgoMs };
      const watched = this.#watched.get(ip);
      if (watched === undefined || nowMs - watched.seenMs >= gapMsMax) return [];
      return {
        ip,
        isServing: watched.isServing,
        lastedMs: watched.seenMs - watched.sinceMs,
        addedAgoMs,
      };
    });
  }

  /** A new leader keeps what its predecessor has found, until it knows better. */
  #failingOf(name: string, kept: KeptName): string[] {
    const all = this.#healthOf(name, kept);
    const isFailing = (ip: string): boolean => {
      const health = all.find((one) => one.ip === ip);
      if (health === undefined) return kept.failing.includes(ip);
      return hasFailed(health) || (!health.isServing && kept.failing.includes(ip));
    };
    return kept.addresses.map((one) => one.ip).filter(isFailing);
  }

  /** Out: false if a command has changed the settings since `seen`; nothing is stored then. */
  async #store(name: string, seen: KeptName, change: (kept: KeptName) => KeptName): Promise<boolean> {
    const { records, queries } = this.#context;
    const stored = queries.record(keptNames, name)?.value ?? seen;
    if (isDeepStrictEqual(change(stored), stored)) return basisOf(stored) === basisOf(seen);
    return records.edit((table) => {
      const kept = table.get(keptNames, name);
      if (kept === null || basisOf(kept) !== basisOf(seen)) return false;
      table.put(keptNames, name, change(kept));
      return true;
    });
  }
}
