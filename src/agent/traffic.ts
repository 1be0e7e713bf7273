import type { Clock } from '../base/clock.ts';
import { durationMs } from '../base/duration.ts';
import type { Log } from '../base/log.ts';
import type { Engine } from '../engine/engine.ts';
import type { ProxyTraffic } from '../ingress/traffic.ts';
import type { AssignedTask, NodeObjects } from '../model/assignment.ts';
import { stopsWhenCutOff } from '../model/leaderless-rule.ts';
import { isUp } from '../model/container.ts';
import { proxiedPorts } from '../model/ingress/routes.ts';
import type { AgentEnd, TrafficMessage } from '../wire/session.ts';
import { IdleWatch } from './idle-watch.ts';
import type { NodeIngress } from './ingress.ts';
import { takeSample } from './sample.ts';

type TrafficParts = {
  readonly clock: Clock;
  readonly log: Log;
  readonly engine: Engine;
  readonly session: Pick<AgentEnd, 'send'>;
  readonly ingress: Pick<NodeIngress, 'whenApplied' | 'command'>;
  readonly objects: () => NodeObjects;
  /** The sole writers of shared storage have to stop, because they are going to be started elsewhere. */
  readonly isIsolated: () => boolean;
};

/** How long a container's requests may take, unless its `stop_grace_period` is longer. */
const drainMsMax = {
  /** Other containers take the new requests. */
  beside: 30_000,
  /** New requests wait, or the service stops. */
  alone: 10_000,
};
/** Applying the network takes milliseconds, with thousands of containers about a second. */
const withdrawMsMax = 2_000;
/** A question is repeated, because it is lost with a session or a leader. */
const repeatMs = 1_000;
const checkMs = 20;

/** One stop of a container. `round` tells its answers from those about an earlier stop. */
type Drain = { readonly round: number; isIdleHere: boolean; isIdleElsewhere: boolean };

/** Keeps containers running while any proxy has requests for them, and tells the leader about requests. */
export class Traffic {
  readonly #parts: TrafficParts;
  readonly #idle: IdleWatch;
  /** By task ID. */
  readonly #drains = new Map<string, Drain>();
  #isClosed = false;

  constructor(parts: TrafficParts) {
    this.#parts = parts;
    const busy = (): Promise<ReadonlySet<string> | null> =>
      this.#read().then(
        (one) => one.busy,
        () => null,
      );
    this.#idle = new IdleWatch({ clock: parts.clock, busy });
  }

  /**
   * Resolves when no proxy has a request in flight on a container that is withdrawn, or when its time is up.
   * Errors: if the agent is closed meanwhile; the next one waits again.
   */
  whenDrained(assigned: AssignedTask): Promise<void> {
    return this.#drain(assigned, { msMax: drainMsOf(assigned), isIdleHere: false });
  }

  /**
   * Waits until no node sends new connections to a container: up to 30 s if other containers serve, because a node may
   * be overloaded; otherwise 2 s. Errors: those of `whenDrained`.
   */
  async whenWithdrawn(
    assigned: AssignedTask,
    whenApplied: (msMax: number) => Promise<unknown>,
  ): Promise<void> {
    if (assigned.task.isDraining !== true) return whenApplied(withdrawMsMax).then(() => undefined);
    const { clock, log } = this.#parts;
    const lateMs = clock.monotonicMs() + withdrawMsMax;
    const applied = whenApplied(drainMsMax.beside).then(() => true);
    while (!(await Promise.race([applied, clock.sleep(repeatMs)]))) if (!this.#mayWait(assigned)) return;
    if (clock.monotonicMs() > lateMs)
      log.warn('agent.withdrawn-late', { container: assigned.task.containerName });
  }

  async #drain(
    assigned: AssignedTask,
    { msMax, ...known }: { readonly msMax: number; readonly isIdleHere: boolean },
  ): Promise<void> {
    const { clock, log, objects } = this.#parts;
    const { task, spec, service } = assigned;
    if (proxiedPorts(service, spec).length === 0) return;
    const endMs = clock.monotonicMs() + msMax;
    const isAlone = (objects().nodes?.length ?? 0) <= 1;
    const drain = { round: Math.round(clock.nowMs()), ...known, isIdleElsewhere: isAlone };
    this.#drains.set(task.id, drain);
    try {
      for (let askedMs = -Infinity; this.#mayWait(assigned); await clock.sleep(checkMs)) {
        const { isIdleHere, isIdleElsewhere } = drain;
        const nowMs = clock.monotonicMs();
        if ((isIdleHere && isIdleElsewhere) || msMax === 0) return;
        if (nowMs >= endMs)
          return log.warn('agent.not-drained', {
            container: task.containerName,
            msMax,
            isIdleHere,
            isIdleElsewhere,
          });
        if (nowMs < askedMs + repeatMs) continue;
        askedMs = nowMs;
        this.#ask(task.id, drain);
      }
    } finally {
      this.#drains.delete(task.id);
    }
  }

  /**
   * For a shutdown: resolves when this node's proxy has no request in flight, and the other proxies have none for its
   * containers; at the latest after `msMax`.
   */
  async whenQuiet(msMax: number): Promise<void> {
    const { clock, objects } = this.#parts;
    const endMs = clock.monotonicMs() + msMax;
    const staying = objects().tasks.filter(({ task }) => task.desired === 'running');
    await Promise.all(staying.map((one) => this.#drain(one, { msMax, isIdleHere: true })));
    while (clock.monotonicMs() < endMs && (await this.#read()).traffic.some((one) => one.inFlight > 0))
      await clock.sleep(checkMs);
  }

  receive(message: TrafficMessage): void {
    const { clock, engine, log, session, objects } = this.#parts;
    switch (message.kind) {
      case 'drained': {
        const drain = this.#drains.get(message.taskId);
        if (drain?.round === message.round) drain.isIdleElsewhere = true;
        return;
      }
      case 'ask-idle':
        return this.#onIdle(message.taskId, () => session.send({ ...message, kind: 'idle' }));
      case 'ask-sample': {
        const parts = {
          clock,
          containers: engine.containers,
          tasks: objects().tasks,
          traffic: () => this.#read(),
        };
        takeSample(parts, message.serviceIds)
          .then((sample) => session.send({ kind: 'sample', round: message.round, sample }))
          .catch((error: unknown) => log.warn('agent.sample-not-taken', { error: String(error) }));
      }
    }
  }

  close(): void {
    this.#isClosed = true;
  }

  #mayWait({ task }: AssignedTask): boolean {
    if (this.#isClosed) throw new Error('the agent was closed before the requests had finished');
    const container = this.#parts.engine.containers.get(task.containerId);
    return container !== null && isUp(container) && !(stopsWhenCutOff(task) && this.#parts.isIsolated());
  }

  /** This node's own proxy is asked directly, which also works without a leader. */
  #ask(taskId: string, drain: Drain): void {
    if (!drain.isIdleHere) this.#onIdle(taskId, () => (drain.isIdleHere = true));
    if (!drain.isIdleElsewhere)
      this.#parts.session.send({ kind: 'ask-drained', taskId, round: drain.round });
  }

  #onIdle(taskId: string, answer: () => void): void {
    void this.#idle.whenIdle(taskId, repeatMs).then((isIdle) => isIdle && answer());
  }

  async #read(): Promise<ProxyTraffic> {
    const { ingress } = this.#parts;
    const { readTraffic } = await import('../ingress/traffic.ts');
    await ingress.whenApplied();
    return readTraffic((line) => ingress.command(line));
  }
}

/** The timeout of a command, such as `stop -t 0`, also applies to the requests, unless other containers serve. */
function drainMsOf({ task, spec }: AssignedTask): number {
  const graceMs = durationMs(spec?.stop_grace_period) ?? 0;
  if (task.isDraining === true) return Math.max(drainMsMax.beside, graceMs);
  return task.stopGraceMs ?? Math.max(drainMsMax.alone, graceMs);
}
