import type { RoutedService } from '../model/ingress/ingress.ts';
import { backendOf } from './backend-config.ts';
import type { Proxy } from './proxy.ts';
import { serversOf } from './servers.ts';

/*
 * Requests wait in the frontend while their backend is in this map. HAProxy's own queue only takes requests for servers
 * that are busy, and answers 503 at once if there is none.
 */
const mapFile = 'waiting.map';
const scriptFile = 'waiting.lua';
/** No counter of HAProxy has the requests that wait, so each of them notes its backend here. */
const waitedFile = 'waited.map';

const waitMsMax = 60_000;
const againMs = 50;

const script = `local waiting = Map.new("${mapFile}", Map._str)
core.register_action("wait", { "http-req" }, function(txn)
  for _ = 1, ${waitMsMax / againMs} do
    core.msleep(${againMs})
    if txn.f:stopping() == 1 or not waiting:lookup(txn:get_var("txn.route")) then return end
  end
end)
`;

export const waitingGlobalLine: string = `lua-load-per-thread ${scriptFile}`;
const isIn = (file: string): string => `{ var(txn.route),map_str(${file}) -m found }`;
export const waitingRules: readonly string[] = [
  `http-request set-map(${waitedFile}) %[var(txn.route)] 1 if ${isIn(mapFile)} !${isIn(waitedFile)}`,
  `http-request lua.wait if ${isIn(mapFile)}`,
];
export const showWaiting: string = `show map ${mapFile}`;

/** The backends that have no container for requests, but expect one. */
export function waitingBackends(services: readonly RoutedService[]): string[] {
  return services.flatMap(({ isAwaited, routes }) =>
    isAwaited
      ? routes.filter((route) => !serversOf(route).some((one) => one.isEnabled)).map(backendOf)
      : [],
  );
}

export function waitingFiles(backends: readonly string[]): Readonly<Record<string, string>> {
  return {
    [scriptFile]: script,
    [waitedFile]: '',
    [mapFile]: backends.map((one) => `${one} 1\n`).join(''),
  };
}

/**
 * Requests begin to wait before the last server is disabled, and continue after the first one is enabled.
 * In: the answer to `showWaiting`.
 */
export function aroundServerCommands(
  shown: string,
  wanted: readonly string[],
  commands: readonly string[],
): string[] {
  const present = backendsIn(shown);
  return [
    ...wanted.filter((one) => !present.includes(one)).map((one) => `add map ${mapFile} ${one} 1`),
    ...commands,
    ...present.filter((one) => !wanted.includes(one)).map((one) => `del map ${mapFile} ${one}`),
  ];
}

/** The IDs of the routes for which a request has begun to wait since the last call. Errors: INGRESS_PROXY_FAILED. */
export async function takeWaitedRoutes(command: Proxy['command']): Promise<string[]> {
  const backends = backendsIn(await command(`@1 show map ${waitedFile}`));
  if (backends.length > 0) await command(`@1 clear map ${waitedFile}`);
  return backends.map((one) => one.slice('r_'.length));
}

function backendsIn(shown: string): string[] {
  return Array.from(shown.matchAll(/^0x[\da-f]+ (r_\w+) 1$/gm), ([, backend = '']) => backend);
}
