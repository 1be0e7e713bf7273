import { duplexPair } from 'node:stream';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { createApiServer } from '../../src/wire/http-server.ts';
import { transportThroughProxy } from '../../src/wire/proxy-passage.ts';

test('a daemon without a passage gets the request directly', async () => {
  const handle = async () => ({ kind: 'connection', serve: async () => undefined }) as const;
  const server = createApiServer({
    log: silentLog,
    routes: [{ method: 'POST', path: '/exec', protocol: 'p', handle }],
  });
  const dial = () => {
    const [near, far] = duplexPair();
    server.accept(far);
    return near;
  };
  const send = transportThroughProxy(
    { dial, openEvent: null, unreachable: (cause) => cause },
    '/passage',
  );
  const body = { mediaType: 'application/json', content: Buffer.from('{}') };
  const response = await send({
    method: 'POST',
    target: '/exec',
    protocol: 'p',
    body,
    signal: undefined,
  });
  expect(response.status).toBe(101);
});
