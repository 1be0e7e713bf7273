import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Random } from '../base/random.ts';
import { taskLabel } from '../cluster/lower/labels.ts';
import type { Engine } from '../engine/engine.ts';
import type { Authority, HeldObjects, NodeObjects, OffSpan } from '../model/assignment.ts';
import { isUp } from '../model/container.ts';
import type { Proxy } from '../ingress/proxy.ts';
import { boundDevice } from '../model/machine-survey.ts';
import type { Net } from '../net/net.ts';
import type { HostNames } from '../os/node-facts.ts';
import type { AgentEnd, AssignmentMessage, NodeFacts } from '../wire/session.ts';
import { Arrivals } from './arrivals.ts';
import { Fence, type FenceStop } from './fence.ts';
import {
  droppedTaskIds,
  type FollowedObjects,
  heldObjects,
  noObjects,
  nobody,
  refusalOf,
  runningTasks,
  withUnnamed,
} from './held.ts';
import { Inbox } from './inbox.ts';
import { NodeIngress } from './ingress.ts';
import { keptRecordOf, LeavingVolumes } from './leaving-volumes.ts';
import { AgentMemory } from './memory.ts';
import { Reporter } from './report.ts';
import { OtherNodes } from './other-nodes.ts';
import { memoryFiles } from './secret-file.ts';
import { TaskDrivers } from './task-drivers.ts';
import { TaskResources } from './task-resources.ts';
import { Traffic } from './traffic.ts';
import { createYieldQueue } from './yield-queue.ts';
import { HostWatch } from './host-watch.ts';
import { UnknownContainers } from './unknown-containers.ts';
import type { WithheldTask } from '../model/problems/node-report.ts';
import { endsWriter, LoneStart, type OwnStore } from './lone-start.ts';
import type { RequestContents } from './project-files.ts';

export type AgentOptions = {
  readonly engine: Engine;
  readonly net: Net;
  /** Missing: this node serves no routes. */
  readonly proxy?: Proxy;
  /** Missing on a worker. */
  readonly ownStore?: OwnStore | undefined;
  readonly offSpan?: OffSpan | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly session: AgentEnd;
  readonly facts: NodeFacts;
  readonly random: Random;
  readonly defer: (callback: () => void) => void;
  readonly hostNames: () => HostNames;
  readonly dataDir: string;
  readonly runDir: string;
  /** Asks the cluster to copy an image to this node, by ID; null without a cluster. */
  readonly requestImage: ((imageId: string, signal: AbortSignal) => Promise<void>) | null;
  readonly requestContents?: RequestContents;
  readonly onFenceStop?: (stop: FenceStop) => void;
};

const confirmRetryMs = 1_000;
/** A leader that turns the node away after its hello greets it again within this time. */
const greetingMsMax = 10_000;
const arrivalMsMax = 5_000;

/**
 * The agent of a node: it creates and runs the assigned tasks, and reports their status. It adopts containers
 * that were running before the daemon started, and works from its stored assignment until a manager connects.
 * It only removes what a manager asks it to remove: a task that is missing from an assignment keeps running.
 */
export class Agent {
  readonly ingress: NodeIngress;
  readonly #options: AgentOptions;
  readonly #memory: AgentMemory;
  readonly #drivers: TaskDrivers;
  readonly #resources: TaskResources;
  readonly #reporter: Reporter;
  readonly #otherNodes: OtherNodes;
  readonly #traffic: Traffic;
  readonly #leavingVolumes: LeavingVolumes;
  readonly #fence: Fence;
  readonly #host: HostWatch;
  readonly #unknown: UnknownContainers;
  readonly #inbox: Inbox;
  readonly #arrivals: Arrivals;
  #objects: NodeObjects;
  /** The assignment that it has applied since it started; null before the first one. */
  #followed: FollowedObjects | null = null;
  /** The last assignment as the manager has sent it. */
  #received: FollowedObjects | null = null;
  /** Whether a manager has sent a message since the agent started. */
  #hasHeard = false;
  /** The tasks that had no container when the session began, so that no manager can adopt them. */
  #unofferedIds: readonly string[] = [];
  /** The authority of the current assignment; null before the first one. */
  #authority: Authority | null;
  #unsubscribe: () => void = () => undefined;
  #loneStart: LoneStart | null = null;
  /** When a leader has last opened a session, by the monotonic clock. */
  #greetedMs = -Infinity;
  #isShuttingDown = false;
  #isConfirming = false;
  #isClosed = false;

  private constructor(options: AgentOptions, memory: AgentMemory) {
    this.#options = options;
    this.#memory = memory;
    this.#inbox = new Inbox(options.facts.nodeId, memory.savedAssignment);
    this.#objects = memory.savedAssignment ?? noObjects;
    this.#authority = memory.savedAssignment?.authority ?? memory.formerObjects?.authority ?? null;
    const { engine, net, log, hostNames } = options;
    const yieldTurn = createYieldQueue(options.defer);
    // Runs after the containers that are waiting for their turn: recording them can wait, creating them
    // can't.
    const defer = (callback: () => void): void => options.defer(() => void yieldTurn().then(callback));
    this.#otherNodes = new OtherNodes(options);
    this.#arrivals = new Arrivals(options.clock);
    this.ingress = new NodeIngress({
      proxy: options.proxy ?? null,
      nodeId: options.facts.nodeId,
      defer: options.defer,
      factsOf: (taskId) => this.#resources.factsOf(taskId),
      hasClosedPort: (taskId, port) => this.#drivers.get(taskId)?.hasClosedPort(port) === true,
    });
    const { ingress } = this;
    const isIsolated = (): boolean => this.#fence.isIsolated;
    this.#traffic = new Traffic({ ...options, ingress, objects: () => this.#objects, isIsolated });
    this.#resources = new TaskResources({
      engine,
      net,
      traffic: this.#traffic,
      clock: options.clock,
      log,
      yieldTurn,
      defer,
      nodeId: options.facts.nodeId,
      hostname: options.facts.hostname,
      hostNames,
      filesDir: `${options.dataDir}/files`,
      requestImage: options.requestImage,
      requestContents: options.requestContents,
      hasGivenUp: (taskId) => memory.task(taskId).hasGivenUp,
      isRestartPending: (taskId) => this.#drivers.get(taskId)?.isRestartPending === true,
      whenAppliedElsewhere: (msMax) =>
        this.#hasOtherNodes
          ? this.#otherNodes.whenApplied(this.#authority?.revision ?? 0, msMax)
          : Promise.resolve(),
      makeRoomFor: (name) => this.#unknown.makeRoomFor(name),
      onChange: () => this.ingress.changed(),
      onListening: (containerId) => this.#drivers.ofContainer(containerId)?.kick(),
    });
    this.#reporter = new Reporter({ session: options.session, nodeId: options.facts.nodeId, defer });
    const shared = {
      deviceOf: (name: string) =>
        boundDevice(this.#objects.volumes.find((one) => one.name === name)?.options),
      keptAs: (name: string) => keptRecordOf(name, this.#objects.volumes),
      hostname: options.facts.hostname,
      memory,
      resources: this.#resources,
      traffic: this.#traffic,
      reporter: this.#reporter,
    };
    const { clock, random } = options;
    this.#drivers = new TaskDrivers({ engine, clock, log, random, ...shared }, (id) =>
      this.#afterEndOf(id),
    );
    this.#host = new HostWatch({ ...options, reporter: this.#reporter, agent: this });
    this.#unknown = new UnknownContainers({
      engine,
      log,
      memory,
      resources: this.#resources,
      isKnown: (taskId) => this.#drivers.get(taskId) !== undefined,
    });
    this.#leavingVolumes = new LeavingVolumes({
      volumes: engine.volumes,
      log,
      reporter: this.#reporter,
    });
    this.#fence = new Fence({
      ...options,
      silentMs: () => options.session.silentMs(),
      containers: engine.containers,
      onIsolated: () => this.#driveAll(),
    });
  }

  static async start(options: AgentOptions): Promise<Agent> {
    const memory = await AgentMemory.open({
      dir: options.dataDir,
      runDir: options.runDir,
      bootId: options.facts.bootId,
      clock: options.clock,
      log: options.log,
      files: memoryFiles,
    });
    const agent = new Agent(options, memory);
    agent.#unsubscribe = options.engine.containers.onEvent((event) => {
      const driver = agent.#drivers.ofContainer(event.containerId);
      if (driver === undefined || event.kind === 'stopping') return;
      if (event.kind === 'started') agent.#fence.renewLeases();
      // The report first: other nodes wait for it, and applying the network blocks this thread for milliseconds.
      driver.kick();
      if (event.kind === 'exited' || event.kind === 'health') agent.#resources.networkChanged();
    });
    await agent.#adopt(memory.savedAssignment);
    if (options.session.wasRefused !== undefined) agent.#awaitLeader(options.session.wasRefused);
    options.session.onMessage((message) => {
      if (message.kind === 'update' || message.kind === 'assignment') agent.#receive(message);
      else if (message.kind === 'applied-everywhere') agent.#otherNodes.applied(message.revision);
      else agent.#traffic.receive(message);
    });
    options.session.onOpen(({ needsHeld }) => {
      const facts = { ...options.facts, hostSubnets: agent.#host.subnets };
      agent.#greetedMs = options.clock.monotonicMs();
      const held = agent.#held();
      const past = needsHeld ? { held } : { held: null, follows: held?.authority };
      options.session.send({
        kind: 'hello',
        facts,
        ...past,
        activity: {
          ...runningTasks(agent.#drivers.all(), options.engine.containers),
          isShuttingDown: agent.#isShuttingDown,
          ...(options.offSpan && { off: { ...options.offSpan, nowMs: options.clock.nowMs() } }),
        },
        sections: agent.#inbox.open(),
        hasSamples: true,
      });
      agent.#reporter.open();
      agent.#host.reopen();
      agent.#otherNodes.reopen();
    });
    agent.#host.checkLater();
    return agent;
  }

  /** The assignment that it applies now. */
  get objects(): NodeObjects {
    return this.#objects;
  }

  /** That of its last assignment, also from before a reboot. */
  get authority(): Authority | null {
    return this.#authority;
  }

  get hasHeard(): boolean {
    return this.#hasHeard;
  }

  /** The tasks that should run, but wait for a leader. */
  get withheld(): readonly WithheldTask[] {
    const fenced = this.#followed?.tasks.filter(
      (one) => one.task.desired === 'running' && this.#fence.apply(one).task.desired !== 'running',
    );
    return (
      fenced?.map(({ task }) => ({ taskId: task.id, reason: 'data' })) ?? this.#loneStart?.withheld ?? []
    );
  }

  /** Stops driving tasks; containers and the network stay as they are. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#host.close();
    this.#loneStart?.end();
    this.#fence.close();
    this.#traffic.close();
    await this.#drivers.close();
    await this.#resources.close();
    await this.ingress.close();
    await this.#memory.flush();
    this.#options.session.close();
  }

  /**
   * Closes the agent and removes the containers of all tasks, because the node leaves its cluster. Volumes
   * are kept. It then accepts any manager.
   */
  async leave(): Promise<void> {
    await this.close();
    const containers = this.#options.engine.containers.list();
    for (const one of containers)
      if (one.labels[taskLabel] !== undefined) await this.#unknown.remove(one);
    await this.#options.proxy?.remove();
    this.#memory.saveAssignment({ ...noObjects, authority: nobody });
    await this.#memory.flush();
  }

  /** See `HostWatch.refresh`. */
  refreshHost(): Promise<readonly string[]> {
    return this.#host.refresh();
  }

  /** The machine shuts down. */
  beginShutdown(): void {
    this.#isShuttingDown = true;
    this.ingress.failHealthPath();
  }

  /**
   * Stops driving and reporting tasks, but keeps the session and the leases. A container that ends from now on is not
   * restarted, and still counts as running, so it starts again after the boot.
   */
  releaseContainers(): Promise<void> {
    return this.#drivers.close();
  }

  /** See `Traffic.whenQuiet`. */
  whenQuiet(msMax: number): Promise<void> {
    return this.#traffic.whenQuiet(msMax);
  }

  /**
   * Resolves when the network has applied the assignment of this revision, or if it doesn't arrive within
   * seconds. Call it after a change to this node's tasks.
   */
  async whenApplied(revision: number): Promise<void> {
    await this.#arrivals.whenReached(revision, arrivalMsMax);
    await this.#resources.whenApplied();
  }

  get #hasOtherNodes(): boolean {
    return (this.#objects.nodes?.length ?? 0) > 1;
  }

  /** Confirms assignments once the network has applied them: others may be waiting for that. */
  async #confirmApplied(): Promise<void> {
    if (this.#isConfirming || !this.#hasOtherNodes) return;
    this.#isConfirming = true;
    try {
      for (let confirmed = -1; confirmed !== this.#authority?.revision && !this.#isClosed;) {
        const revision = this.#authority?.revision ?? 0;
        await Promise.all([this.#resources.whenApplied(), this.ingress.whenApplied()]);
        this.#host.reportPorts();
        this.#options.session.send({ kind: 'applied', revision });
        confirmed = revision;
      }
    } catch {
      // The reason has been logged.
      this.#options.clock.after(confirmRetryMs, () => void this.#confirmApplied(), true);
    } finally {
      this.#isConfirming = false;
    }
  }

  /**
   * Names are served before anything else, for containers that kept running without the daemon. If there
   * is nothing to adopt, the network's rules are created anyway, so that they exist when the first
   * container starts.
   */
  async #adopt(followed: FollowedObjects | null): Promise<void> {
    await this.#resources.adopt();
    if (followed !== null) this.#follow(followed);
    // Without an assignment, the agent can't know which links belong to them, so it leaves them alone
    // until a manager connects.
    else if (this.#options.engine.containers.list().some(isUp)) return;
    // A network that can't be set up is reported to the tasks that need it. The daemon must start anyway.
    const applied = this.#resources.sync();
    if (followed !== null && followed.tasks.length > 0) await applied;
  }

  #awaitLeader(wasRefused: () => boolean): void {
    const { engine, clock } = this.#options;
    this.#loneStart = new LoneStart({
      ...this.#options,
      containers: engine.containers,
      memory: this.#memory,
      ingress: this.ingress,
      isOverruled: () => wasRefused() || clock.monotonicMs() - this.#greetedMs < greetingMsMax,
      serve: (objects) => this.#serve(objects),
      drive: (assigned) => this.#drivers.drive(assigned),
    });
  }

  #knownContainers(): ReadonlySet<string> {
    return new Set(
      [...this.#objects.tasks, ...this.#drivers.tasks()].map((one) => one.task.containerId),
    );
  }

  /** What already exists on this node, for a manager that may not know about it. */
  #held(): HeldObjects | null {
    const { formerObjects, isNewBoot } = this.#memory;
    const followed = this.#followed ?? formerObjects;
    if (followed === null) return null;
    const { engine, facts } = this.#options;
    const bootId = this.#followed === null ? (formerObjects?.bootId ?? facts.bootId) : facts.bootId;
    const tasks = followed.tasks.filter((one) => !this.#memory.isToBeRemoved(one.task.id));
    this.#unofferedIds = tasks.flatMap(({ task }) =>
      engine.containers.get(task.containerId) === null ? task.id : [],
    );
    return heldObjects(
      { ...followed, tasks },
      {
        bootId,
        isNewBoot: isNewBoot && !this.#hasHeard,
        containers: engine.containers,
        memory: (taskId) => this.#memory.task(taskId),
      },
    );
  }

  #receive(message: AssignmentMessage): void {
    // Nobody would wait for the work of a new task, and the network and the engine close next.
    if (this.#isClosed) return;
    const assignment = message.kind === 'update' ? message.update : message.assignment;
    const isFirst = 'sequence' in assignment ? assignment.sequence === 0 : assignment.isWhole;
    const refusal = refusalOf(this.#authority, assignment);
    if (refusal !== null) {
      this.#options.log.error('agent.assignment-refused', {
        code: 'AGENT_ASSIGNMENT_REFUSED',
        message: `an assignment was rejected: ${refusal}`,
      });
      return;
    }
    const objects = this.#inbox.take(message);
    if (objects === null) {
      this.#options.log.error('agent.assignment-incomplete', {
        revision: assignment.authority.revision,
      });
      this.#options.session.send({ kind: 'ask-whole' });
      return;
    }
    const { authority } = assignment;
    this.#hasHeard = true;
    this.#loneStart?.end();
    this.#fence.heard();
    this.ingress.takeCertificates(assignment.certificates, isFirst);
    // The disk has gone back in time, to before the removal of these tasks.
    if (message.kind === 'update' && message.update.isContinuation === true)
      for (const id of droppedTaskIds(this.#followed ?? this.#memory.formerObjects, objects))
        this.#memory.noteRemoval(id);
    if (isFirst && assignment.succeeds !== null)
      for (const id of this.#unofferedIds)
        if (!objects.tasks.some((one) => one.task.id === id)) this.#memory.noteRemoval(id);
    this.#received = { authority, ...objects, sections: this.#inbox.sections };
    this.#followWithUnnamed(this.#received);
    this.#resources.removeStrayNamespaces(this.#knownContainers());
    void this.#confirmApplied();
    if (isFirst)
      this.#host
        .reportOverlay()
        .catch((error: unknown) =>
          this.#options.log.warn('agent.overlay-not-reported', { error: String(error) }),
        );
  }

  #followWithUnnamed(received: FollowedObjects): void {
    const { sections: _, ...objects } = received;
    const all = withUnnamed(objects, this.#objects, {
      isHere: (taskId) => this.#drivers.isHere(taskId),
      isToBeRemoved: (taskId) => this.#memory.isToBeRemoved(taskId),
      containers: this.#options.engine.containers,
    });
    const unnamedIds = all.tasks.slice(objects.tasks.length).map((one) => one.task.id);
    this.#follow({ ...(all === objects ? received : { ...objects, ...all }), unnamedIds });
  }

  #serve(objects: NodeObjects): void {
    this.#objects = objects;
    this.#resources.follow(objects);
    this.ingress.follow(objects.routed ?? []);
  }

  #follow(followed: FollowedObjects): void {
    // NOTE: the leader may move the data as soon as it hears of the stop, so a power cut must not undo that.
    if (
      endsWriter(this.#followed ?? this.#memory.formerObjects, followed, this.#options.engine.containers)
    )
      void this.#reporter.holdUntil(this.#memory.sync());
    this.#followed = followed;
    this.#arrivals.reached(followed.authority.revision);
    this.#authority = followed.authority;
    this.#serve(followed);
    this.#memory.saveAssignment(followed);
    this.#fence.watch(followed.tasks);
    this.#driveAll();
    this.#unknown.check();
    this.#removeVolumes();
  }

  #driveAll(): void {
    for (const assigned of this.#objects.tasks) {
      if (assigned.task.desired === 'removed') this.#memory.noteRemoval(assigned.task.id);
      this.#drivers.drive(this.#fence.apply(assigned));
    }
  }

  /** Called again whenever a task is gone. */
  #removeVolumes(): void {
    this.#leavingVolumes.follow(this.#objects.volumes, () => this.#drivers.tasks());
  }

  #afterEndOf(taskId: string): void {
    // No assignment follows the end of a task that the manager doesn't know, but its networks have to go.
    const isUnnamed = this.#received?.tasks.every((one) => one.task.id !== taskId) === true;
    if (this.#received !== null && isUnnamed && !this.#isClosed) this.#followWithUnnamed(this.#received);
    else this.#removeVolumes();
  }
}
