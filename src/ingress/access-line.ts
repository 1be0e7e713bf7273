/** A request, as HAProxy has logged it. */
export type AccessLine = {
  readonly timeMs: number;
  readonly client: string;
  readonly routeId: string;
  readonly taskId: string;
  readonly isMaintenance: boolean;
  /** 0 if there was no response. */
  readonly status: number;
  readonly sizeBytes: number;
  readonly durationMs: number;
  readonly end: string;
  readonly method: string;
  readonly path: string;
  readonly protocol: string;
  readonly host: string;
};

/** The host comes last, because it is the only field in which a client can put spaces. */
export const logFormat = '%Ts.%ms %ci %b %s %ST %B %Ta %ts %HM %HPO %HV %[var(txn.host)]';

/** null for other lines, such as those about failed handshakes. */
export function parseAccessLine(line: string): AccessLine | null {
  const [time = '', client = '', backend = '', taskId = '', status, size, duration, ...rest] =
    line.split(' ');
  const [end = '', method = '', path = '', protocol = '', ...host] = rest;
  if (!/^\d+\.\d+$/.test(time) || host.length === 0) return null;
  const count = (text = ''): number => Math.max(0, Number.parseInt(text, 10) || 0);
  return {
    timeMs: Math.round(Number(time) * 1000),
    routeId: backend.replace(/^w?[rmnu]_/, ''),
    isMaintenance: backend.startsWith('w'),
    status: count(status),
    sizeBytes: count(size),
    durationMs: count(duration),
    host: host.join(' '),
    client,
    taskId,
    end,
    method,
    path,
    protocol,
  };
}
