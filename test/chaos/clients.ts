import { setTimeout as sleep } from 'node:timers/promises';
import { type Random, randomBelow } from '../../src/base/random.ts';
import { configObject } from '../fakes/config-object.ts';
import { check, type Operation } from '../linearizability/checker.ts';
import { type RegisterInput, registerModel, type RegisterOutput } from '../linearizability/models.ts';
import { type Manager, until } from './cluster.ts';

type Seen = { readonly value: string | null; readonly version: number };

const clientCount = 5;
const keyCount = 4;
const definite: readonly string[] = [
  'MANAGER_NO_LEADER',
  'MANAGER_NOT_LEADER',
  'MANAGER_STORE_FULL',
  'MANAGER_CLOSED',
];

/** Clients that read, write and compare-and-set through any manager, and check their history. */
export class Clients {
  acknowledged = 0;
  round = 0;
  readonly #managers: readonly Manager[];
  readonly #random: Random;
  #order = 0;
  #made = 0;
  #isCalm = true;
  #operations: Operation<RegisterInput, RegisterOutput>[] = [];

  constructor(managers: readonly Manager[], random: Random) {
    this.#managers = managers;
    this.#random = random;
  }

  /** Uses the store during the faults, then reads every key everywhere. Returns null if the history is linearizable. */
  async runRound(strike: () => Promise<void>): Promise<string | null> {
    this.round += 1;
    this.#operations = [];
    this.#isCalm = false;
    const clients = Array.from({ length: clientCount }, () => this.#client());
    try {
      await strike();
    } finally {
      this.#isCalm = true;
    }
    await Promise.all(clients);
    await this.#calm();
    for (let key = 0; key < keyCount; key += 1)
      for (const manager of this.#managers) await this.#read(manager, `r${this.round}-k${key}`);
    const verdict = check(registerModel, this.#operations);
    if (verdict.isLinearizable) return null;
    const history = this.#operations.filter((one) => one.key === verdict.badKey);
    return `NOT LINEARIZABLE, key ${verdict.badKey}: ${JSON.stringify(history)}`;
  }

  /** Waits for some more acknowledged writes, and for a leader. */
  async untilWritten(): Promise<void> {
    const wanted = this.acknowledged + 2 * clientCount;
    await until(
      async () => this.acknowledged >= wanted && (await findLeader(this.#managers)) !== undefined,
      60_000,
    );
  }

  async #client(): Promise<void> {
    const random = this.#random;
    while (!this.#isCalm) {
      const up = this.#managers.filter((manager) => manager.isUp);
      const manager = up[randomBelow(random, Math.max(1, up.length))];
      if (manager === undefined) await sleep(20);
      else {
        const key = `r${this.round}-k${randomBelow(random, keyCount)}`;
        const dice = random.float();
        if (dice < 0.4) await this.#read(manager, key);
        else await this.#write(manager, key, dice < 0.7);
        await sleep(random.float() * 30);
      }
    }
  }

  async #read(manager: Manager, key: string): Promise<Seen | null> {
    const calledAt = (this.#order += 1);
    const answer = (await manager.ask({ read: key })) as (Seen & { error?: string }) | null;
    if (answer === null || answer.error !== undefined) return null;
    const output = { kind: 'read', value: answer.value } as const;
    this.#operations.push({
      key,
      input: { kind: 'read' },
      output,
      calledAt,
      answeredAt: (this.#order += 1),
    });
    return answer;
  }

  async #write(manager: Manager, key: string, isBlind: boolean): Promise<void> {
    const seen = isBlind ? null : await this.#read(manager, key);
    if (!isBlind && seen === null) return;
    const value = `v${(this.#made += 1)}`;
    const put = configObject(key, value);
    const input: RegisterInput =
      seen === null ? { kind: 'write', value } : { kind: 'cas', from: seen.value, to: value };
    const calledAt = (this.#order += 1);
    const answer = (await manager.ask({ put, ifVersion: seen?.version ?? null })) as {
      outcome?: { kind: string };
      error?: string;
    } | null;
    if (answer?.error !== undefined && definite.includes(answer.error)) return;
    if (answer?.outcome === undefined) {
      this.#operations.push({ key, input, output: null, calledAt, answeredAt: Infinity });
      return;
    }
    this.acknowledged += 1;
    const output = { kind: 'done', isOk: answer.outcome.kind === 'applied' } as const;
    this.#operations.push({ key, input, output, calledAt, answeredAt: (this.#order += 1) });
  }

  /** Waits until every manager accepts a write, up to a deadline. */
  async #calm(): Promise<void> {
    for (const manager of this.#managers) {
      manager.signal('SIGCONT');
      manager.heal();
      manager.freeDisk();
      if (!manager.isUp) await manager.start();
    }
    for (const manager of this.#managers) {
      await until(async () => {
        const put = configObject('calm', `${this.#made}`);
        const answer = (await manager.ask({ put, ifVersion: null })) as { outcome?: unknown } | null;
        return answer?.outcome !== undefined;
      }, 30_000);
    }
  }
}

export async function findLeader(managers: readonly Manager[]): Promise<Manager | undefined> {
  for (const manager of managers) {
    if (!manager.isUp) continue;
    const answer = (await manager.ask({ status: true }, 500)) as {
      status?: { leadership: { isLeader: boolean } };
    } | null;
    if (answer?.status?.leadership.isLeader === true) return manager;
  }
  return undefined;
}
