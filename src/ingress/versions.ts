import { compareText } from '../base/compare-text.ts';
import type { AssignedRoute, RouteServer } from '../model/ingress/ingress.ts';
import { backendOf } from './backend-config.ts';
import { word } from './config-words.ts';
import { innerBackendLines, innerBind, innerServer, passes } from './handover.ts';

/*
 * Bundlers put a hash into the names of files, so only the version that has sent a page has its scripts. While a route
 * has two versions, a request for such a file passes the frontend up to three times: first as any other request, and
 * after each status 404 to a container of one version. A plain `retry-on` could ask the wrong version every time.
 */
const mapFile = 'versions.map';
const [anyPass, firstPass, lastPass] = passes;
const endings =
  '.js .mjs .css .map .wasm .woff .woff2 .ttf .otf .svg .png .jpg .jpeg .gif .webp .avif .ico';

/** `BACKEND/PASS` → the server that is asked in this pass. */
export type VersionServers = Readonly<Record<string, string>>;

export const showVersions: string = `show map ${mapFile}`;

/** For the frontend. `rules` belong before any `use_backend`. */
export function versionLines({ uid }: { readonly uid: number }): {
  readonly rules: readonly string[];
  readonly choice: string;
} {
  const serverOf = (pass: string): string => `var(txn.route),concat(/${pass}),map_str(${mapFile})`;
  return {
    rules: [
      ...passes.map((pass) => innerBind(pass, uid)),
      ...[firstPass, lastPass].map(
        (pass) => `http-request set-var(txn.server) ${serverOf(pass)} if { so_name ${pass} }`,
      ),
      // The server of a single-page application answers with its page for any file that it lacks.
      `http-response set-status 404 if { so_name ${anyPass} ${firstPass} } { status 200 } ` +
        '{ res.hdr(content-type) -m beg text/html }',
      // The log, and so the history, only has the answer that the client gets.
      `http-response set-log-level silent if { so_name ${anyPass} ${firstPass} } { status 404 }`,
    ],
    choice:
      `use_backend versions if { ${serverOf(lastPass)} -m found } METH_GET ` +
      `{ path_end -i ${endings} } !{ so_name ${passes.join(' ')} }`,
  };
}

/** NOTE: `balance first` skips servers without weight, and a retry skips the server of the last attempt. */
export const versionsBackendLines: readonly string[] = [
  ...innerBackendLines,
  'balance first',
  'retry-on 404',
  'retries 2',
  `use-server ${anyPass} if TRUE`,
  ...passes.map((pass) => `${innerServer(pass)} weight ${pass === anyPass ? 0 : 1}`),
];

/** For the backend of a route. */
export const versionServerLine = 'use-server %[var(txn.server)] if { var(txn.server) -m found }';

/** In: the IDs of lingering tasks. Other servers without weight are canaries that must get no requests. */
export function versionServers(
  routes: readonly AssignedRoute[],
  lingering: readonly string[],
): VersionServers {
  const canAnswer = ({ state, weight, taskId }: RouteServer): boolean =>
    state === 'serving' && (weight > 0 || lingering.includes(taskId));
  return Object.fromEntries(
    routes.flatMap((route) => {
      const byVersion = new Map(route.servers.filter(canAnswer).map((one) => [one.specHash, one]));
      const [first, last] = [...byVersion.values()].sort((a, b) => compareText(a.specHash, b.specHash));
      if (first === undefined || last === undefined) return [];
      return [
        [`${backendOf(route)}/${firstPass}`, word('id', first.taskId)],
        [`${backendOf(route)}/${lastPass}`, word('id', last.taskId)],
      ];
    }),
  );
}

export function versionFiles(wanted: VersionServers): Readonly<Record<string, string>> {
  const lines = Object.entries(wanted).map(([key, server]) => `${key} ${server}\n`);
  return { [mapFile]: lines.join('') };
}

/** The map has a version before its first server is enabled. In: the answer to `showVersions`. */
export function withVersionCommands(
  shown: string,
  wanted: VersionServers,
  commands: readonly string[],
): string[] {
  const entries = shown.matchAll(/^0x[\da-f]+ (r_\w+\/\S+) (\S+)$/gm);
  const present = new Map(Array.from(entries, ([, key = '', server]) => [key, server]));
  const changed = Object.entries(wanted).filter(([key, server]) => present.get(key) !== server);
  const put = (verb: 'add' | 'set'): string[] =>
    changed
      .filter(([key]) => present.has(key) === (verb === 'set'))
      .map(([key, server]) => `${verb} map ${mapFile} ${key} ${server}`);
  // An entry may only move to a server that is enabled, and has to do so before its former server is disabled.
  const cut = commands.findLastIndex((one) => one.startsWith('enable server ')) + 1;
  return [
    ...put('add'),
    ...commands.slice(0, cut),
    ...put('set'),
    ...commands.slice(cut),
    ...[...present.keys()].flatMap((key) => (key in wanted ? [] : `del map ${mapFile} ${key}`)),
  ];
}
