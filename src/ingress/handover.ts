/*
 * After a reload, the former worker keeps its clients' connections, but takes no commands, so its servers become
 * outdated. It therefore passes each further request to the current worker, through a socket in their common jail.
 */
const socketName = 'handover.sock';

/** The lines of the frontend, in the order in which they have to appear. */
export function handoverLines({
  uid,
}: {
  readonly uid: number;
}): Readonly<Record<'bind' | 'scheme' | 'rule', string>> {
  return {
    bind: `bind unix@jail/${socketName} name handover accept-proxy uid ${uid} mode 600`,
    scheme: 'http-request set-var(txn.scheme) req.hdr(x-forwarded-proto) if { so_name handover }',
    rule: 'use_backend handover if { stopping }',
  };
}

export const handoverBackendLines: readonly string[] = [
  'timeout server 1h',
  'http-reuse never',
  'http-request set-log-level silent',
  `server current unix@/${socketName} send-proxy-v2`,
];
