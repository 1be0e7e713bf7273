import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../e2e/product/world.ts';
import { print } from '../demo-print.ts';
import type { Machine } from '../machine.ts';

export const stepMsMax = 600_000;

/** The duties that a machine can have when it is lost. */
export const roles = ['primary', 'synchronous', 'replica', 'etcd-leader', 'manager-leader'] as const;
export type Role = (typeof roles)[number];

const patroniRoles = { primary: 'Leader', synchronous: 'Sync Standby', replica: 'Replica' };

/** The managers that run the application `shop`. Commands go to one that is not lost. */
export class Site {
  members: Machine[];
  lost: Machine | null = null;
  readonly #dir: string;

  /** `dir`: has the backups, which outlive all machines. */
  constructor(members: readonly Machine[], dir: string) {
    this.members = [...members];
    this.#dir = dir;
  }

  get survivors(): Machine[] {
    return this.members.filter((one) => one !== this.lost);
  }

  get desk(): Machine {
    return this.survivors[0];
  }

  run(line: string, ...more: string[]): Promise<string> {
    const env = { RESTIC_REPOSITORY: join(this.#dir, 'backups'), RESTIC_PASSWORD: 'lab' };
    return this.desk.ok([...line.split(' '), ...more], { timeoutMs: stepMsMax, env });
  }

  /** The output of a command that may fail for a while. The pause leaves the processors to the machines. */
  async look(line: string): Promise<string> {
    await sleep(1_500);
    return (await this.desk.run(line.split(' '), { timeoutMs: stepMsMax })).stdout;
  }

  async form(): Promise<void> {
    await this.run('swarm init');
    for (const one of this.members.slice(1)) await this.admit(one);
  }

  async admit(machine: Machine): Promise<void> {
    const token = await this.run('swarm join-token manager');
    await machine.ok(/flotilla (swarm join .*)/.exec(token)?.[1]?.split(' ') ?? [], {
      timeoutMs: stepMsMax,
    });
    await this.untilStatus(machine, 'Ready');
  }

  async untilStatus(machine: Machine, status: 'Ready' | 'Down'): Promise<void> {
    const list = () => this.look('node ls --format {{.Hostname}}={{.Status}}');
    await eventually(list, (text) => text.includes(`${machine.name}=${status}`), stepMsMax);
  }

  /** Waits until the poll has deployed a commit. Returns the log of that run. */
  async untilDeployed(commit: string): Promise<string> {
    const stateOf = async () =>
      new RegExp(`^${commit.slice(0, 12)}=(.*)`, 'm').exec(
        await this.look('git runs shop --format {{.Commit}}={{.State}}'),
      )?.[1];
    const state = await eventually(
      stateOf,
      (one = 'waiting') => !/waiting|running/.test(one),
      stepMsMax,
    );
    const log = await this.look('git logs shop');
    assert.equal(state, 'deployed', log);
    return log;
  }

  async #patroniMembers(): Promise<{ Member: string; Role: string; State: string }[]> {
    return JSON.parse((await this.look('compose -p shop exec -T pg patronictl list -f json')) || '[]');
  }

  /** Waits until all members work, and each role is taken. */
  async untilWhole(): Promise<void> {
    const healths = () => this.look('compose -p shop ps pg etcd --format {{.Status}}');
    await eventually(healths, (text) => text.match(/\(healthy\)/g)?.length === 6, stepMsMax);
    const states = async () =>
      (await this.#patroniMembers()).map((one) => `${one.Role} ${one.State}`).sort();
    const whole = 'Leader running,Replica streaming,Sync Standby streaming';
    await eventually(states, (all) => all.join() === whole, stepMsMax);
  }

  async holderOf(role: Role): Promise<Machine> {
    if (role === 'manager-leader') {
      const list = await this.run('node ls --format {{.Hostname}}={{.ManagerStatus}}');
      return this.members.filter((one) => list.includes(`${one.name}=Leader`))[0];
    }
    if (role === 'etcd-leader') {
      const list = await this.run('compose -p shop exec -T etcd etcdctl endpoint status --cluster');
      return this.machineOf(`etcd-${/etcd(\d):2379(?:, [^,]*){3}, true/.exec(list)?.[1]}`);
    }
    const member = (await this.#patroniMembers()).find((one) => one.Role === patroniRoles[role]);
    return this.machineOf(`pg-${member?.Member.slice(2)}`);
  }

  async machineOf(replica: string): Promise<Machine> {
    for (const one of this.members)
      if ((await one.ok(['ps', '--format', '{{.Names}}'])).split('\n').includes(`shop-${replica}`))
        return one;
    throw new Error(`no machine has ${replica}`);
  }

  /** Errors: if the database lacks one of these rows. */
  async requireRows(ids: readonly string[]): Promise<void> {
    const psql =
      'PGPASSWORD=$APP_PASSWORD psql "host=pg1,pg2,pg3 user=app target_session_attrs=read-write"';
    const text = await this.run(
      'compose -p shop exec -T pg sh -c',
      `${psql} -Atc 'select id from orders'`,
    );
    const stored = new Set(text.split('\n'));
    const lost = ids.filter((id) => !stored.has(id));
    assert.equal(lost.length, 0, `${lost.length} of ${ids.length} confirmed rows are lost`);
  }

  async printState(): Promise<void> {
    for (const line of [
      'status',
      'compose -p shop ps -a',
      'compose -p shop logs -t --tail 40 pg etcd db',
    ])
      print(`$ flotilla ${line}\n${await this.look(line)}`);
  }
}
