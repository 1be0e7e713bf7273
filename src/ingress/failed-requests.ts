import type { AccessLine } from './access-line.ts';
import type { Proxy } from './proxy.ts';

/*
 * What a failed request is, for `status`, the metrics and the history. It has a status from 500 to 599, or its
 * container has broken off or keeps it waiting. That wait begins when the request is complete, or when the container
 * stops reading it. The maintenance page is no request to the application, so it counts neither way.
 */

/** The other backends of a route have its redirects, its own page 404 and its maintenance page. */
export function isOfContainers(backend: string): boolean {
  return backend.startsWith('r_');
}

/** The columns of `show stat`. For a server, the proxy's own 502, 503 and 504 are only in `byProxy`. */
export const failureColumns = { byStatus: ['hrsp_5xx'], byProxy: ['eresp', 'econ'] } as const;

/** For a request that has ended. */
export function outcomeOf({
  status,
  end,
  isMaintenance,
}: Pick<AccessLine, 'status' | 'end' | 'isMaintenance'>): 'served' | 'failed' | 'ignored' {
  if (isMaintenance) return 'ignored';
  // `S` and `s`: the container has broken off, or has run out of time. That is how many WebSockets end.
  return status >= 500 || (status !== 101 && /^s/i.test(end)) ? 'failed' : 'served';
}

/** A request whose body is still arriving. `isStuck`: its container has stopped reading it. */
export type Upload = {
  readonly routeId: string;
  readonly taskId: string;
  readonly bytes: number;
  readonly isStuck: boolean;
};

const inspectedMax = 500;
const commandsPerLine = 50;

/**
 * The uploads of one worker that have no response yet, by a key of their streams. In: those of the last call.
 * Errors: INGRESS_PROXY_FAILED.
 */
export async function readUploads(
  command: Proxy['command'],
  worker: string,
  before: ReadonlyMap<string, Upload>,
): Promise<Map<string, Upload>> {
  const list = await command(`@!${worker} show sess`);
  // A WebSocket has no analysers left, and most requests end within their first second.
  const open = list.matchAll(/^(0x[\da-f]+): .* be=r_\w+ .* age=(?!0s)\S+ .* rq\[\S*,an=(?!0+h)/gm);
  const lines = Array.from(open, ([, address]) => `@!${worker} show sess ${address}`).slice(
    -inspectedMax,
  );
  let details = '';
  for (let index = 0; index < lines.length; index += commandsPerLine)
    details += await command(lines.slice(index, index + commandsPerLine).join('; '));
  return new Map(details.split(/^(?=0x[\da-f]+: )/m).flatMap((one) => uploadIn(one, before)));
}

/** In: the answer to `show sess ADDRESS`. */
function uploadIn(stream: string, before: ReadonlyMap<string, Upload>): [string, Upload][] {
  if (!/ req\.st=MSG_(?:BODY|DATA) rsp\.st=MSG_RPBEFORE /.test(stream)) return [];
  const id = /^(0x[\da-f]+): .*? (id=\d+)/.exec(stream)?.slice(1).join(' ') ?? '';
  const [, routeId = '', taskId = ''] = /^ +backend=r_(\S+) [^]*?^ +server=(\S+) /m.exec(stream) ?? [];
  const [, total, unsent] = /^ +req=.* total=(\d+)\)[^]*? o=(\d+) /m.exec(stream) ?? [];
  const bytes = Number(total);
  // From version 2.9 on, a body bypasses the request's buffer. `sub` shows that the connection waits to send.
  const isBlocked = unsent !== '0' || /^ +scb=.* sub=[23]\b/m.test(stream);
  return [[id, { routeId, taskId, bytes, isStuck: isBlocked && before.get(id)?.bytes === bytes }]];
}
