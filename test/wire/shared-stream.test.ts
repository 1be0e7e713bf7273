import { once } from 'node:events';
import { duplexPair, PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { serveSharedStream, shareStream } from '../../src/wire/shared-stream.ts';

test('a connection that is given up at once leaves the others working', async () => {
  const [client, clientEnd] = duplexPair();
  const [server, serverEnd] = duplexPair();
  // Like a slow link, it can deliver several messages together.
  let held: Buffer[] | null = null;
  clientEnd.on('data', (chunk) => (held === null ? serverEnd.write(chunk) : held.push(chunk)));
  serverEnd.pipe(clientEnd);
  void serveSharedStream(server, () => new PassThrough());
  const open = await shareStream(client);

  held = [];
  const givenUp = open();
  await setImmediate();
  await once(givenUp.destroy(), 'close');
  await setImmediate();
  serverEnd.write(Buffer.concat(held));
  held = null;

  const [echo] = await once(open().end('hello'), 'data');
  expect(String(echo)).toBe('hello');
  client.destroy();
  server.destroy();
});
