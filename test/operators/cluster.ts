import { patch, put } from '../../src/cluster/decide/draft.ts';
import { newNode } from '../../src/cluster/decide/node-facts.ts';
import { get } from '../../src/cluster/state/view.ts';
import type { VolumeTransfers } from '../../src/engine/volume/volume-transfers.ts';
import type { NodeObject } from '../../src/model/objects.ts';
import { type Daemon, startDaemon } from './daemon.ts';
import { Machine, type Witness } from './machine.ts';
import { Process } from './process.ts';
import type { Registry } from './registry.ts';
import { SharedStore } from './shared-store.ts';
import type { World } from './world.ts';

/** The machines, their daemons and their store. It begins as one machine that is not in a swarm. */
export class Cluster {
  readonly world: World;
  readonly registry: Registry = new Map();
  /** Those that the operator has not removed. */
  readonly machines: Set<Machine> = new Set();
  readonly daemons: WeakMap<Process, Daemon> = new WeakMap();
  store: SharedStore;
  isSwarm = false;
  /** Has the directories of the daemons, if their files are real. */
  dir = '';
  /** Replaces some of a machine's transfers, if its files are real. */
  transfersOf?: (machine: Machine) => Partial<VolumeTransfers>;
  readonly #witness: Witness;
  /** Numbers the machines. A second cluster in the same world begins at a higher one. */
  machineCount = 0;

  constructor(world: World, witness: Witness) {
    this.world = world;
    this.#witness = witness;
    this.store = new SharedStore(world);
  }

  /** null unless it responds. */
  get leader(): { readonly machine: Machine; readonly daemon: Daemon } | null {
    const machine = this.store.leader;
    const daemon = machine?.isRunning === true ? this.daemons.get(machine.process) : undefined;
    return machine === null || daemon === undefined ? null : { machine, daemon };
  }

  /** For how long the machine and the leader have both been running, with a majority. */
  inTouchMs(machine: Machine): number {
    const { leader, store } = this;
    if (leader === null || !machine.isRunning || !this.machines.has(machine) || !store.hasQuorum)
      return 0;
    return (
      this.world.nowMs -
      Math.max(
        machine.process.sinceMs,
        leader.machine.process.sinceMs,
        store.ledSinceMs,
        machine.onlineMs,
        leader.machine.onlineMs,
      )
    );
  }

  nodeOf({ nodeId }: Machine): NodeObject | undefined {
    return get(this.store.log.view(), 'node', nodeId);
  }

  isDrained(machine: Machine): boolean {
    return this.nodeOf(machine)?.availability === 'drain';
  }

  begin(machine: Machine = this.newMachine()): Machine {
    this.store.members.add(machine);
    this.store.leader = machine;
    this.start(machine);
    return machine;
  }

  /** What `swarm init` stores, except for the CA. */
  async init(machine: Machine): Promise<void> {
    const node = this.nodeOf(machine);
    if (node !== undefined)
      await this.store.log.propose([patch<'node'>(node, { memberId: node.id, role: 'manager' })]);
    this.isSwarm = true;
    this.restart(machine);
  }

  /** What `swarm join` stores. */
  async join(role: NodeObject['role']): Promise<Machine> {
    const machine = this.newMachine();
    const { nodeId, name } = machine;
    const member = role === 'manager' ? { memberId: nodeId } : {};
    await this.store.log.propose([put({ ...newNode(nodeId, role), hostname: name, ...member })]);
    if (role === 'manager') this.store.members.add(machine);
    this.start(machine);
    return machine;
  }

  /** Starts the daemon of a machine that has none. */
  start(machine: Machine): void {
    const process = new Process(this.world, machine.outage);
    machine.process = process;
    if (this.store.leader === machine) this.store.lead(this.store.members.size === 1 ? machine : null);
    void startDaemon(this, machine).then((daemon) => this.daemons.set(process, daemon));
  }

  /** Kills the daemon, and starts another one. Containers keep running. */
  restart(machine: Machine): void {
    machine.process.kill({ hasPower: true });
    this.start(machine);
  }

  /** Turns a machine off for good. */
  discard(machine: Machine): void {
    machine.cutPower();
    this.machines.delete(machine);
    this.store.members.delete(machine);
  }

  newMachine(): Machine {
    this.machineCount += 1;
    const machine = new Machine(this.machineCount, this.world, {
      registry: this.registry,
      witness: this.#witness,
    });
    this.machines.add(machine);
    return machine;
  }
}
