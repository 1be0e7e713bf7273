import { statFileSync } from '../os/sync-files.ts';
import type { Proxy, ProxyOptions } from './proxy.ts';

/** A node without routes loads no more than this file. */
export function proxyOnDemand(options: ProxyOptions): Proxy {
  let loaded: Promise<Proxy> | null = null;
  const load = (): Promise<Proxy> =>
    (loaded ??= import('./node-proxy.ts').then(({ NodeProxy }) => new NodeProxy(options)));
  const ifThere = async (): Promise<Proxy | null> =>
    loaded === null && statFileSync(options.dir) === null ? null : load();
  return {
    settings: options.settings,
    hostPorts: options.hostPorts,
    apply: async (state) => (await (state.services.length > 0 ? load() : ifThere()))?.apply(state),
    status: async () => (await ifThere())?.status() ?? { isRunning: false, error: null },
    command: async (line) => (await ifThere())?.command(line) ?? '',
    visit: async (route, signal) => (await import('./visit.ts')).visit(options.settings, route, signal),
    history: async () => (await loaded)?.history() ?? [],
    async *accessLog(following) {
      yield* (await (following === null ? ifThere() : load()))?.accessLog(following) ?? [];
    },
    accessLogAfter: async (mark) => (await load()).accessLogAfter(mark),
    remove: async () => (await ifThere())?.remove(),
    close: async () => (await loaded)?.close(),
  };
}

export function proxyDirIn(runDir: string): string {
  return `${runDir}/ingress`;
}
