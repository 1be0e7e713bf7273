import { healthPath } from '../../src/model/ingress/health-path.ts';
import type { HealthCheck } from './fault-timeline.ts';

// Asks the health path of each node every second, as a load balancer does. It prints a `HealthCheck` as JSON for each
// answer, until its input ends. In: NAME=ADDRESS of each node.
const answerMsMax = 2_000;

async function check(node: string, address: string): Promise<HealthCheck> {
  const atMs = Date.now();
  const options = {
    method: 'HEAD',
    headers: { connection: 'close' },
    signal: AbortSignal.timeout(answerMsMax),
  };
  const response = await fetch(`http://${address}${healthPath}`, options).catch(() => null);
  return { atMs, node, isPassed: response?.status === 200 };
}

setInterval(() => {
  for (const [node = '', address = ''] of process.argv.slice(2).map((one) => one.split('=')))
    void check(node, address).then((one) => console.log(JSON.stringify(one)));
}, 1_000);
process.stdin.on('end', () => process.exit()).resume();
