import { deepStrictEqual } from 'node:assert';
import { Draft, type IdGenerator, patch } from '../../src/cluster/decide/draft.ts';
import { decideHello, decideReport } from '../../src/cluster/decide/report.ts';
import { concernedProjects, converge } from '../../src/cluster/decide/converge.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { activeSlots } from '../../src/cluster/decide/updates/active-slots.ts';
import { applyTransaction } from '../../src/cluster/state/apply.ts';
import { allOf, emptyView, get, type View } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { NodeActivity, NodeObjects } from '../../src/model/assignment.ts';
import {
  plainDeploymentOptions,
  type Deployment,
  type DeploymentOptions,
  type PreparedDeployment,
} from '../../src/model/deployment.ts';
import type { Change, Outcome, StoreEvent } from '../../src/model/transaction.ts';
import { leaseOf } from '../../src/model/standby/lease.ts';
import type { TaskDesired, TaskObject, TaskStatus } from '../../src/model/task-object.ts';
import type { Service } from '../../src/model/project.ts';
import { decidePlaced } from '../../src/cluster/decide/locations/placed-files.ts';
import { allDuePlacings } from '../../src/manager/placed-files.ts';

export const node = {
  nodeId: 'node1',
  hostname: 'n1',
  os: 'linux',
  architecture: 'amd64',
  cpuCount: 4,
  memoryBytes: 8e9,
  daemonVersion: '0.1.0',
  bootId: 'boot1',
  hostSubnets: ['192.168.1.0/24'],
};

export function countingMakers(): IdGenerator {
  let count = 0;
  const next = (): string => String((count += 1)).padStart(4, '0');
  return { id: () => `id${next()}`, containerId: () => next().repeat(16) };
}

export function service(fields: Partial<Service> = {}): Service {
  return { image: 'busybox', command: null, entrypoint: null, ...fields };
}

export function deployment(
  services: Readonly<Record<string, Service>>,
  more: {
    readonly name?: string;
    readonly options?: Partial<DeploymentOptions>;
    readonly project?: Partial<Deployment['project']>;
    readonly secretData?: Record<string, string>;
    readonly configData?: Record<string, string>;
  } = {},
): Deployment {
  return {
    project: { name: more.name ?? 'shop', services, ...more.project },
    workingDir: '/srv/shop',
    configFiles: ['/srv/shop/compose.yaml'],
    serviceHashes: Object.fromEntries(
      Object.entries(services).map(([name, one]) => [
        name,
        JSON.stringify({ ...one, scale: null, depends_on: null }),
      ]),
    ),
    secretData: more.secretData ?? {},
    configData: more.configData ?? {},
    options: { ...plainDeploymentOptions, ...more.options },
  };
}

export function dependsOn(
  names: Readonly<
    Record<string, 'service_started' | 'service_healthy' | 'service_completed_successfully'>
  >,
  more: { readonly required?: boolean; readonly restart?: boolean } = {},
): NonNullable<Service['depends_on']> {
  return Object.fromEntries(
    Object.entries(names).map(([name, condition]) => [
      name,
      {
        condition,
        required: more.required ?? true,
        ...(more.restart === undefined ? {} : { restart: more.restart }),
      },
    ]),
  );
}

/** How a container of a service behaves once it runs. */
export type Behaviour = {
  readonly exits?: number;
  readonly health?: 'healthy' | 'unhealthy' | 'starting';
  readonly rejects?: boolean;
  readonly hasVolumes?: boolean;
  readonly roomForCopies?: number;
};

/** The state of a task on the simulated node. */
type Body = {
  name: string;
  state: 'created' | 'running' | 'exited';
  exitCode: number | null;
  startedMs: number | null;
  fulfilled: TaskDesired | null;
  restartDone: number;
  gaveUp: boolean;
};

type WorldNode = {
  facts: typeof node & { readonly address?: string };
  readonly sim: SimNode;
  isCut: boolean;
  assignment: NodeObjects | null;
  readonly told: Map<string, string>;
};

/** Shared by all simulations, because one can continue from the state of another. */
let requests = 0;

/**
 * A manager and the agents of its nodes, directly connected. The deciders run until nothing changes, as in
 * the planner. Each agent takes one step per task and tick, by the rules of src/agent/step.ts.
 */
export class World {
  view: View = emptyView();
  readonly idGenerator: IdGenerator = countingMakers();
  readonly sim = new SimNode();
  readonly bodies = this.sim.bodies;
  readonly behaviours = this.sim.behaviours;
  readonly log = this.sim.log;
  nowMs = 1000;
  /** Called for every entry, like the store's listeners. */
  onCommit: (events: readonly StoreEvent[]) => void = () => undefined;
  readonly #wakes = new Map<string, number | null>();
  readonly #nodes = new Map<string, WorldNode>();
  bootId = 'boot1';

  constructor(fields: Partial<typeof node> = {}) {
    this.join(node.nodeId, { hostname: node.hostname, ...fields }, this.sim);
  }

  /** Another node, with a simulated engine of its own. */
  join(
    nodeId: string,
    fields: Partial<typeof node> = {},
    sim: SimNode = new SimNode(this.behaviours),
  ): SimNode {
    const facts = { ...node, hostname: nodeId, ...fields, nodeId };
    this.#nodes.set(nodeId, { facts, sim, isCut: false, assignment: null, told: new Map() });
    this.decide((view) => decideHello(view, facts));
    return sim;
  }

  /** The networks of all nodes can be connected from now on. */
  connectNetworks(publicKey: string | null = 'key', nodeIds = [...this.#nodes.keys()]): void {
    for (const nodeId of nodeIds.filter((id) => get(this.view, 'node', id) !== undefined)) {
      const one = this.#node(nodeId);
      one.facts = { ...one.facts, address: `198.51.100.${nodeId.replace(/\D/g, '')}` };
      this.decide((view) => decideHello(view, one.facts));
      this.decide((view) =>
        decideReport(view, {
          nodeId,
          tasks: [],
          removedVolumes: [],
          overlay: { publicKey: publicKey === null ? null : `${publicKey} of ${nodeId}` },
        }),
      );
    }
  }

  /** A node leaves the cluster, and continues alone. */
  disconnectNetwork(nodeId: string): void {
    const one = this.#node(nodeId);
    const { address: _, ...facts } = one.facts;
    one.facts = facts;
    this.decide((view) => decideHello(view, facts));
  }

  /** The manager loses contact with the node and considers it down; its containers keep running. */
  cut(nodeId: string): void {
    this.#node(nodeId).isCut = true;
    this.decide((view) => {
      const lost = get(view, 'node', nodeId);
      return lost === undefined
        ? []
        : [patch<'node'>(lost, { status: 'down', lastContactMs: this.nowMs })];
    });
  }

  /** The node reconnects and reports everything that it has. */
  comeBack(nodeId: string, activity?: NodeActivity): void {
    const one = this.#node(nodeId);
    one.isCut = false;
    one.told.clear();
    this.decide((view) => decideHello(view, { ...one.facts, activity }));
  }

  #node(nodeId: string): WorldNode {
    const found = this.#nodes.get(nodeId);
    if (found === undefined) throw new Error(`no node ${nodeId}`);
    return found;
  }

  /** Applies a decision and all its consequences as one entry. */
  decide(decision: (view: View) => readonly Change[], due: readonly string[] = []): Outcome {
    const draft = new Draft(this.view, this.nowMs);
    this.#converge(draft, decision(draft.view), due);
    for (const [name, atMs] of draft.wakes()) this.#wakes.set(name, atMs);
    const changes = draft.changes();
    const applied = applyTransaction(this.view, this.view.revision + 1, {
      requestId: `r${(requests += 1)}`,
      timeMs: this.nowMs,
      changes,
    });
    this.view = applied.view;
    this.onCommit(applied.events);
    return applied.outcome;
  }

  /** Where the deciders may have skipped slots, a full pass with the same IDs has to give the same entry. */
  #converge(draft: Draft, requested: readonly Change[], due: readonly string[]): void {
    const ids: string[] = [];
    const noted = (id: string): string => {
      ids.push(id);
      return id;
    };
    const { id, containerId } = this.idGenerator;
    draft.apply(requested);
    converge(draft, due, { id: () => noted(id()), containerId: () => noted(containerId()) });
    if (allOf(draft.base, 'service').every((one) => activeSlots(draft.base, one) === null)) return;
    const full = new Draft(draft.base, draft.nowMs);
    const again = (): string => ids.shift() ?? id();
    full.apply(requested);
    converge(full, [...due, ...concernedProjects(full.view, full.events())], {
      id: again,
      containerId: again,
    });
    deepStrictEqual(draft.changes(), full.changes());
  }

  up(one: PreparedDeployment): ReturnType<typeof decideStack> {
    let decision: ReturnType<typeof decideStack> | null = null;
    this.decide((view) => (decision = decideStack(view, one, this.idGenerator)).changes);
    if (decision === null) throw new Error('nothing was decided');
    return decision;
  }

  /**
   * Each task's agent takes one step; all results are in one report. Returns whether anything has changed.
   */
  tick(isLate = false): boolean {
    this.nowMs += 100;
    const due = [...this.#wakes]
      .filter(([, atMs]) => atMs !== null && atMs <= this.nowMs)
      .map(([name]) => name);
    if (due.length > 0) this.decide(() => [], due);
    const hasChanged = [...this.#nodes.values()].map((one) => !one.isCut && this.#report(one, isLate));
    // The leader places the files of writable paths.
    const placings = allDuePlacings(this.view);
    for (const one of placings) this.decide((view) => decidePlaced(view, one, { placedMs: this.nowMs }));
    return hasChanged.includes(true) || due.length + placings.length > 0 || this.#isWaiting();
  }

  /** Returns whether there was anything to report. */
  #report(one: WorldNode, isLate: boolean): boolean {
    const { nodeId } = one.facts;
    // An agent that is behind follows its last assignment, and its reports refer to that.
    if (!isLate || one.assignment === null) one.assignment = assignmentOf(this.view, nodeId);
    const tasks: { taskId: string; status: TaskStatus }[] = [];
    for (const { task, spec } of one.assignment.tasks) {
      const status = one.sim.step(task, spec, this.nowMs);
      const text = JSON.stringify(status);
      if (one.told.get(task.id) === text) continue;
      one.told.set(task.id, text);
      tasks.push({ taskId: task.id, status });
    }
    const removedVolumes = one.assignment.volumes
      .filter((volume) => volume.desired === 'removed')
      .map((volume) => volume.id);
    if (tasks.length === 0 && removedVolumes.length === 0) return false;
    this.decide((view) => decideReport(view, { nodeId, tasks, removedVolumes }));
    return true;
  }

  #isWaiting(): boolean {
    return [...this.#wakes.values()].some((atMs) => atMs !== null);
  }

  /** Ticks until nothing changes any more. */
  settle(ticksMax = 200): number {
    for (let ticks = 0; ticks < ticksMax; ticks += 1) if (!this.tick()) return ticks;
    throw new Error(`not settled after ${ticksMax} ticks: ${this.show()}`);
  }

  /** All processes have ended, and the node starts again. */
  reboot(): void {
    this.sim.reboot();
    this.bootId = `${this.bootId}+`;
    const one = this.#node(node.nodeId);
    one.facts = { ...one.facts, bootId: this.bootId };
    one.told.clear();
    this.decide((view) => decideHello(view, one.facts));
  }

  task(containerName: string): TaskObject | undefined {
    return (
      allOf(this.view, 'task').find(
        (one) => one.containerName === containerName && one.desired !== 'removed',
      ) ?? allOf(this.view, 'task').find((one) => one.containerName === containerName)
    );
  }

  /** `web-1 running/running`, one line per task: the desired and the actual state. */
  show(): string {
    return allOf(this.view, 'task')
      .map(({ containerName, projectName, desired, status, isDone }) => {
        const name = containerName.replace(`${projectName}-`, '');
        const error = status.error === null ? '' : ` ${status.error.code}`;
        return `${name} ${desired}/${status.state}${isDone ? ' done' : ''}${error}`;
      })
      .sort()
      .join('\n');
  }
}

/** The containers of a simulated node, by task, following the rules of src/agent/step.ts. */
export class SimNode {
  readonly bodies = new Map<string, Body>();
  readonly behaviours: Record<string, Behaviour>;
  readonly log: string[] = [];
  readonly #images = new Map<string, string>();
  nowMs = 0;
  /** A device is missing that every container needs. */
  isBroken = false;

  constructor(behaviours: Record<string, Behaviour> = {}) {
    this.behaviours = behaviours;
  }

  /** Every process ends. */
  reboot(): void {
    for (const body of this.bodies.values()) {
      if (body.state === 'running') Object.assign(body, { state: 'exited', exitCode: 137 });
      body.fulfilled = null;
    }
    this.log.push('reboot');
  }

  step(task: TaskObject, spec: Pick<Service, 'image'> | null, nowMs: number): TaskStatus {
    this.nowMs = nowMs;
    const behaviour = this.#behaviour(task, spec);
    const body = this.bodies.get(task.id) ?? null;
    if (body !== null) this.#rename(task, body);
    if (body !== null && body.state === 'running' && behaviour.exits !== undefined) {
      Object.assign(body, { state: 'exited', exitCode: behaviour.exits });
      this.log.push(`${task.containerName} exits ${behaviour.exits}`);
    } else if (this.#act(task, body, spec !== null, behaviour)) {
      return this.#status(task, behaviour, 'rejected', {
        code: this.isBroken ? 'ENGINE_DEVICE_UNKNOWN' : 'AGENT_STEP_FAILED',
        message: 'no such image',
        hint: null,
      });
    }
    const after = this.bodies.get(task.id) ?? null;
    if (after === null)
      return this.#status(
        task,
        behaviour,
        task.desired === 'removed' ? 'removed' : task.desired === 'fetched' ? 'fetched' : 'assigned',
        null,
      );
    if (after.state === 'running') return this.#status(task, behaviour, 'running', null);
    if (after.state === 'created' || task.desired === 'prepared')
      return this.#status(task, behaviour, 'prepared', null);
    return this.#status(task, behaviour, 'exited', null);
  }

  /** Returns true where it fails. */
  #act(task: TaskObject, body: Body | null, hasSpec: boolean, behaviour: Behaviour): boolean {
    if (body === null) {
      if (task.desired === 'removed') return false;
      if (behaviour.rejects === true || this.isBroken) return true;
      if (task.desired === 'fetched' || !hasSpec) return false;
      this.#takeName(task.containerName);
      this.bodies.set(task.id, {
        name: task.containerName,
        state: 'created',
        exitCode: null,
        startedMs: null,
        fulfilled: null,
        restartDone: task.restartCount,
        gaveUp: false,
      });
      this.log.push(`${task.containerName} created`);
      return false;
    }
    const start = (): void => {
      Object.assign(body, {
        state: 'running',
        exitCode: null,
        startedMs: this.nowMs,
        fulfilled: 'running',
        restartDone: task.restartCount,
      });
      this.log.push(`${task.containerName} started`);
    };
    const stop = (): void => {
      Object.assign(body, { state: 'exited', exitCode: 0 });
      this.log.push(`${task.containerName} stopped`);
    };
    if (task.desired === 'running') {
      const wantsRestart = body.restartDone < task.restartCount && body.fulfilled === 'running';
      if (body.state === 'running' && wantsRestart) stop();
      if (
        body.state !== 'running' &&
        (body.state === 'created' || body.fulfilled !== 'running' || wantsRestart)
      )
        start();
      return false;
    }
    if (body.state === 'running') stop();
    else if (task.desired === 'removed') {
      this.bodies.delete(task.id);
      this.log.push(`${task.containerName} removed`);
    }
    if (task.desired !== 'removed') body.fulfilled = task.desired;
    return false;
  }

  #status(
    task: TaskObject,
    behaviour: Behaviour,
    state: TaskStatus['state'],
    error: TaskStatus['error'],
  ): TaskStatus {
    const body = this.bodies.get(task.id);
    const health = state === 'running' ? (behaviour.health ?? 'none') : 'none';
    return {
      state,
      desired: task.desired,
      health,
      exitCode: body?.exitCode ?? null,
      startedMs: body?.startedMs ?? null,
      finishedMs: null,
      oomKilled: false,
      restarts: 0,
      ...(leaseOf(task) !== null && { leaseMs: leaseOf(task) }),
      restartCountDone: body?.restartDone ?? task.restartCount,
      error,
      image: { id: 'sha256:1', hasVolumes: behaviour.hasVolumes === true, hasHealthcheck: false },
      ...(state === 'fetched' &&
        behaviour.roomForCopies !== undefined && { roomForCopies: behaviour.roomForCopies }),
    };
  }

  /** By image and slot, by image, or by service. */
  #behaviour(task: TaskObject, spec: Pick<Service, 'image'> | null): Behaviour {
    const image = spec?.image ?? this.#images.get(task.id) ?? '';
    this.#images.set(task.id, image);
    const keys = [`${image}/${task.slot}`, image, task.serviceName];
    return keys.map((key) => this.behaviours[key]).find((one) => one !== undefined) ?? {};
  }

  #rename(task: TaskObject, body: Body): void {
    if (body.name === task.containerName) return;
    this.#takeName(task.containerName);
    this.log.push(`${body.name} is now ${task.containerName}`);
    body.name = task.containerName;
  }

  #takeName(name: string): void {
    if ([...this.bodies.values()].some((one) => one.name === name))
      throw new Error(`two containers have the name ${name}`);
  }
}
