import type { Clock } from '../base/clock.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { routesOf } from '../model/ingress/routes.ts';
import { listenMsMax, type TaskPort } from '../model/task-object.ts';

/** The kernel does not report when a program starts to listen, so this polls, at increasing intervals. */
const firstMs = 10;
const mostMs = 100;
/** After this time, a program without a route is assumed not to listen at all. */
const lastMs = 10_000;

/**
 * Containers that have replaced others and don't listen yet. They would refuse connections, so new
 * connections are held until they listen.
 */
export class WarmUps {
  readonly #clock: Clock;
  readonly #containers: Pick<Engine['containers'], 'isListening' | 'isServing'>;
  readonly #onEnd: (containerId: string) => void;
  readonly #cancels = new Map<string, () => void>();

  constructor(options: {
    readonly clock: Clock;
    readonly containers: Pick<Engine['containers'], 'isListening' | 'isServing'>;
    /** A container can get connections from now on. */
    readonly onEnd: (containerId: string) => void;
  }) {
    this.#clock = options.clock;
    this.#containers = options.containers;
    this.#onEnd = options.onEnd;
  }

  has(containerId: string): boolean {
    return this.#cancels.has(containerId);
  }

  /** Call this before the container is started. In: the ports that it publishes, and `routedPortsOf` it. */
  begin(
    containerId: string,
    ports: readonly Pick<TaskPort, 'protocol'>[],
    routed: readonly number[] = [],
  ): void {
    this.end(containerId);
    // NOTE: a program may have a UDP socket, such as one for DNS queries, long before it accepts connections.
    const isDatagramServer = ports.length > 0 && ports.every((one) => one.protocol === 'udp');
    const { isServing, isListening } = this.#containers;
    const isReady = (): boolean =>
      routed.length > 0
        ? routed.every((port) => isListening(containerId, port))
        : (isDatagramServer ? isServing : isListening)(containerId);
    const endMs = this.#clock.monotonicMs() + (routed.length > 0 ? listenMsMax : lastMs);
    const checkAfter = (waitMs: number): void => {
      const check = (): void => {
        if (!isReady() && this.#clock.monotonicMs() < endMs)
          return checkAfter(Math.min(waitMs * 1.2, mostMs));
        this.#cancels.delete(containerId);
        this.#onEnd(containerId);
      };
      this.#cancels.set(containerId, this.#clock.after(waitMs, check, true));
    };
    checkAfter(firstMs);
  }

  end(containerId: string): void {
    this.#cancels.get(containerId)?.();
    this.#cancels.delete(containerId);
  }
}

/** The published ports of a container that also have a route, which promises that it is going to listen there. */
export function routedPortsOf({ task, spec, service }: AssignedTask): number[] {
  const routed = service.run === undefined ? routesOf(spec).map((one) => one.port) : [];
  return routed.filter((port) =>
    task.ports.some((one) => one.containerPort === port && one.protocol === 'tcp'),
  );
}
