import type { RoutedService, RouteServer } from '../model/ingress/ingress.ts';

/** The time in which a browser asks for the scripts of a page. */
const lingerMs = 2_000;

/**
 * Keeps the last containers of a version in the proxy for a moment, without weight, so that the last pages of that
 * version get their scripts (versions.ts). A container is not stopped while a proxy has it.
 */
export class Lingering {
  /** By task ID: Infinity while it has a share of the requests, and then the end of its time. */
  #untilMs: ReadonlyMap<string, number> = new Map();

  get taskIds(): string[] {
    return [...this.#untilMs].flatMap(([taskId, untilMs]) => (untilMs === Infinity ? [] : taskId));
  }

  /** Call it with each state, and again while `taskIds` is not empty. */
  addTo(services: readonly RoutedService[], nowMs: number): RoutedService[] {
    const [before, after] = [this.#untilMs, new Map<string, number>()];
    this.#untilMs = after;
    const withLingering = (servers: readonly RouteServer[]): RouteServer[] => {
      const serving = servers.filter((one) => one.state === 'serving' && one.weight > 0);
      for (const { taskId } of serving) after.set(taskId, Infinity);
      const versions = new Set(serving.map((one) => one.specHash));
      return servers.map((one) => {
        const untilMs = Math.min(before.get(one.taskId) ?? nowMs, nowMs + lingerMs);
        const isLast = one.state === 'leaving' && versions.size > 0 && !versions.has(one.specHash);
        if (!isLast || untilMs <= nowMs) return one;
        after.set(one.taskId, untilMs);
        return { ...one, state: 'serving', weight: 0 };
      });
    };
    return services.map((service) => ({
      ...service,
      routes: service.routes.map((route) => ({ ...route, servers: withLingering(route.servers) })),
    }));
  }
}
