import { timeout } from '../../base/clock.ts';
import type { Answer } from '../../model/dns-records/decide-records.ts';
import { healthPath } from '../../model/ingress/health-path.ts';
import { fetchOutside } from '../../os/outbound/outbound.ts';
import { noProxies } from '../../os/outbound/proxy-rules.ts';
import type { NodeParts } from '../context.ts';

const answerMsMax = 2_000;

/** Requests the health path at an address, as a load balancer would. */
export async function askHealth(
  { clock, proxy }: Pick<NodeParts, 'clock' | 'proxy'>,
  host: string,
): Promise<Answer> {
  using signal = timeout(clock, answerMsMax);
  const url = `http://${host.includes(':') ? `[${host}]` : host}:${proxy.settings.httpPort}${healthPath}`;
  try {
    const { status } = await fetchOutside(noProxies, url, { method: 'HEAD', signal });
    return status === 200 ? 'serves' : 'refuses';
  } catch {
    return 'silent';
  }
}
