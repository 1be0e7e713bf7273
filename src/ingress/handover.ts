/*
 * After a reload, the former worker keeps its clients' connections, but takes no commands, so its servers become
 * outdated. It therefore passes each further request to the current worker, through a socket in their common jail.
 */

/** The ways of a request for a static file while its route has two versions (versions.ts). */
export const passes = ['handover-any', 'handover-0', 'handover-1'] as const;
export const isRepeated: string = `{ so_name ${passes.slice(1).join(' ')} }`;

/** A way from a backend into the frontend that keeps the client's address. `name` has to begin with `handover`. */
export function innerBind(name: string, uid: number): string {
  return `bind unix@jail/${name}.sock name ${name} accept-proxy uid ${uid} mode 600`;
}

export function innerServer(name: string): string {
  return `server ${name} unix@/${name}.sock send-proxy-v2`;
}

/** The lines of the frontend, in the order in which they have to appear. */
export function handoverLines({
  uid,
}: {
  readonly uid: number;
}): Readonly<Record<'bind' | 'scheme' | 'rule', string>> {
  return {
    bind: innerBind('handover', uid),
    scheme: 'http-request set-var(txn.scheme) req.hdr(x-forwarded-proto) if { so_name -m beg handover }',
    rule: 'use_backend handover if { stopping }',
  };
}

export const innerBackendLines: readonly string[] = [
  'timeout server 1h',
  'http-reuse never',
  'http-request set-log-level silent',
];

export const handoverBackendLines: readonly string[] = [...innerBackendLines, innerServer('handover')];
