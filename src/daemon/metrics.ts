import type { NodeParts } from '../actions/context.ts';
import { parseIp } from '../base/cidr.ts';
import { object, optional, parseStrict, textLike } from '../base/shape.ts';

export type MetricsSettings = { readonly host: string; readonly port: number };

const shape = object({
  listen: optional(textLike('ADDRESS:PORT or :PORT', /^(\[[0-9a-f:]+\]|[\d.]*):\d{1,5}$/i)),
});

/** The setting `metrics`; null: off. Adds what is wrong with it to `errors`. */
export function metricsSettingsOf(value: unknown, errors: string[]): MetricsSettings | null {
  if (value === undefined || value === false) return null;
  const parsed = parseStrict(shape, value === true ? {} : value, 'metrics');
  if (parsed.kind !== 'parsed') {
    errors.push(...parsed.problems.map((one) => `${one.path} ${one.message}`));
    return null;
  }
  const [, host = '', port = '7381'] = /^\[?(.*?)\]?:(\d+)$/.exec(parsed.value.listen ?? '') ?? [];
  if (Number(port) < 1 || Number(port) > 65_535)
    errors.push('metrics.listen needs a port from 1 to 65535');
  if (host !== '' && parseIp(host) === null) errors.push(`metrics.listen: ${host} is not an IP address`);
  return { host: host || '127.0.0.1', port: Number(port) };
}

/** Serves `/metrics` if that is configured; only then is its code loaded. Out: ends it. */
export async function serveMetrics(
  parts: NodeParts,
  settings: MetricsSettings | null,
): Promise<() => void> {
  if (settings === null) return () => undefined;
  const [{ listenForScrapes }, { collectMetrics }] = await Promise.all([
    import('../server/metrics-listener.ts'),
    import('../actions/metrics/collect.ts'),
  ]);
  return listenForScrapes({
    ...settings,
    clock: parts.clock,
    log: parts.log,
    collect: () => collectMetrics(parts),
  });
}
