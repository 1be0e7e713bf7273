import type { Clock } from '../base/clock.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { meantPortOf } from '../model/ingress/closed-port.ts';
import { routesOf } from '../model/ingress/routes.ts';
import { type ClosedPort, listenMsMax } from '../model/task-object.ts';

/** The kernel does not report when a program starts to listen, so this polls, at increasing intervals. */
const pollMs = { least: 10, most: 1_000, shareOfWait: 0.1 };
/**
 * A route fails this early if its container listens elsewhere, and either the route has the published port, or it is
 * newer than the container.
 */
const mixUpMsMax = 5_000;
const portsMax = 5;

type PortParts = {
  readonly clock: Clock;
  readonly engine: Engine;
  /** The container has begun to listen. */
  readonly onListening: () => void;
};

/** Finds out when a container accepts connections on the ports of its routes. Until then, it gets no requests. */
export class RoutedPorts {
  readonly #parts: PortParts;
  readonly #onDue: () => void;
  /** `open`: the ports of its routes when it last listened on all of them. `closed`: since when others are awaited. */
  #run: {
    readonly startedMs: number | null;
    readonly open: readonly number[];
    closed?: ReadonlyMap<number, number>;
  } | null = null;
  #isDue = false;
  /** The start of the last run that has had no routes. */
  #unroutedStartMs: number | null | undefined;

  /** `onDue`: it is time to call `closedPortOf` again. */
  constructor(parts: PortParts, onDue: () => void) {
    this.#parts = parts;
    this.#onDue = onDue;
  }

  /** null if it is not running, or has listened on all of them since its start. */
  closedPortOf({ task: { containerId }, spec, service }: AssignedTask): ClosedPort | null {
    const { clock, engine, onListening } = this.#parts;
    const ports = service.run === undefined ? routesOf(spec).map((one) => one.port) : [];
    const container = engine.containers.get(containerId);
    if (container?.state !== 'running') return null;
    const { startedMs } = container;
    if (ports.length === 0) {
      this.#unroutedStartMs = startedMs;
      return null;
    }
    if (this.#run?.startedMs !== startedMs) this.#run = { startedMs, open: [] };
    const { open, closed } = this.#run;
    const port = ports.find(
      (one) => !open.includes(one) && !engine.containers.isListening(containerId, one),
    );
    if (port === undefined) {
      this.#run = { startedMs, open: ports };
      if (open.length === 0) onListening();
      return null;
    }
    const nowMs = clock.monotonicMs();
    this.#run.closed = new Map(ports.map((one) => [one, closed?.get(one) ?? nowMs]));
    const waitedMs = nowMs - (closed?.get(port) ?? nowMs);
    this.#checkAfter(Math.min(pollMs.most, pollMs.least + waitedMs * pollMs.shareOfWait));
    const instead = this.#portsInsteadOf(port, containerId);
    const isListening = (instead.otherPorts ?? instead.localPorts) !== undefined;
    const isNewer = open.length > 0 || this.#unroutedStartMs === startedMs;
    const isMixedUp = (isNewer && isListening) || meantPortOf({ port, ...instead }, spec) !== undefined;
    const isOverdue = waitedMs >= (isMixedUp ? mixUpMsMax : listenMsMax);
    return { port, isOverdue, ...(open.length > 0 && { isAdded: true }), ...instead };
  }

  #portsInsteadOf(port: number, containerId: string): Pick<ClosedPort, 'otherPorts' | 'localPorts'> {
    const { open, local } = this.#parts.engine.containers.listeningPorts(containerId);
    const others = open.filter((one) => one !== port).slice(0, portsMax);
    return {
      ...(others.length > 0 && { otherPorts: others }),
      ...(local.length > 0 && { localPorts: local.includes(port) ? [port] : local.slice(0, portsMax) }),
    };
  }

  #checkAfter(ms: number): void {
    if (this.#isDue) return;
    this.#isDue = true;
    const check = (): void => {
      this.#isDue = false;
      this.#onDue();
    };
    this.#parts.clock.after(ms, check, true);
  }
}
