import * as http from 'node:http';
import * as http2 from 'node:http2';
import { expect, test } from 'vitest';
import { readUploads, type Upload } from '../../../src/ingress/failed-requests.ts';
import { routed, server } from '../../ingress/routed.ts';
import { apply, ca, httpPort, httpsPort, listen, patiently, proxy, workerPid } from './proxy-fixture.ts';

test('HAProxy shows which requests still arrive, and which of them their container does not read', async () => {
  const reading = await listen(http.createServer((request) => request.resume()));
  const deaf = await listen(http.createServer(() => undefined));
  const site = (name: string, port: number, more: object) => routed(name, [more], [server(name, port)]);
  await apply(
    site('slow', reading, { host: 'slow.test', tls: 'off' }),
    site('complete', reading, { host: 'complete.test', tls: 'off' }),
    site('deaf', deaf, { host: 'deaf.test', tls: 'off' }),
    site('h2', reading, { host: 'shop.test' }),
  );
  const put = (host: string) =>
    http
      .request({ host: '127.0.0.1', port: httpPort, method: 'PUT', headers: { host } })
      .on('error', () => 0);
  const requests = [put('slow.test'), put('complete.test'), put('deaf.test')];
  const session = http2.connect(`https://127.0.0.1:${httpsPort}`, { servername: 'shop.test', ca });
  session.request({ ':method': 'PUT', ':authority': 'shop.test' }).write('the beginning');
  requests[0].write('the beginning');
  requests[1].end('all of it');
  requests[2].write(Buffer.alloc(64_000_000));
  let uploads = new Map<string, Upload>();
  const seen = async () => {
    uploads = await readUploads(proxy.command, String(await workerPid()), uploads);
    return Object.fromEntries([...uploads.values()].map((one) => [one.taskId, one.isStuck]));
  };
  await expect.poll(seen, patiently).toEqual({ slow: false, h2: false, deaf: true });
  for (const one of [...requests, session]) one.destroy();
});
