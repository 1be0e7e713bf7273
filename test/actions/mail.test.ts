import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { deliver } from '../../src/actions/notifications/deliver.ts';
import { readReceiver } from '../../src/actions/notifications/read-receiver.ts';
import { isFinal } from '../../src/base/failure.ts';
import { isLoopback } from '../../src/os/outbound/loopback.ts';
import { hostCertificate } from '../fakes/host-certificates.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

// Lets a server on loopback stand for a relay on another machine.
vi.mock('../../src/os/outbound/loopback.ts', { spy: true });
vi.setConfig({ testTimeout: 60_000 });

const own = hostCertificate('relay.test');

/**
 * A mail server. `tls`: `demanded` by STARTTLS, `implicit`, `refused` with 454, or `broken` in its handshake.
 * `answer` may replace the reply to a line; null is silence.
 */
async function relay({ tls = 'none', isRemote = false, answer } = {}) {
  vi.mocked(isLoopback).mockReturnValue(!isRemote);
  const state = { lines: [] as string[], mails: [] as string[], closed: 0 };
  const secured = (socket: Socket) =>
    new TLSSocket(socket, { isServer: true, cert: own.certificate, key: own.key });
  const serve = (socket: Socket): Socket => {
    let [rest, isData] = ['', false];
    const isPlain = !(socket instanceof TLSSocket);
    const replyTo = (line: string): string => {
      if (line.startsWith('EHLO'))
        return `250-relay\r\n${isPlain && tls !== 'none' ? '250-STARTTLS\r\n' : ''}250 AUTH PLAIN`;
      if (line === 'STARTTLS')
        return tls === 'refused' || tls === 'none' ? '454 TLS not available' : '220 go on';
      if (isPlain && tls === 'demanded') return '530 Must issue a STARTTLS command first';
      return line === 'DATA' ? '354 go on' : line.startsWith('AUTH') ? '235 ok' : '250 ok';
    };
    const onData = (chunk: Buffer) => {
      const parts = (rest + chunk).split(isData ? '\r\n.\r\n' : '\r\n');
      rest = parts.pop();
      for (const part of parts) {
        const line = isData ? '.' : part;
        (isData ? state.mails : state.lines).push(part);
        const given = answer?.(line);
        const reply = given === undefined ? replyTo(line) : (given ?? '');
        if (given !== null) socket.write(`${reply}\r\n`);
        isData = reply.startsWith('354');
        if (!reply.startsWith('220')) continue;
        socket.off('data', onData);
        if (tls === 'broken') socket.once('data', () => socket.end('this is no TLS\r\n'));
        else serve(secured(socket));
      }
    };
    return socket.on('data', onData).on('error', () => undefined);
  };
  const server = createServer((socket) => {
    socket.on('close', () => (state.closed += 1));
    serve(tls === 'implicit' ? secured(socket) : socket).write('220 relay\r\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const clock = new ManualClock();
  const send = ({ start = 'smtp://', hostname = 'n1', only, ...request } = {}) => {
    const url = `${start}127.0.0.1:${server.address().port}`;
    const receiver = readReceiver('ops', { url, from: 'a@shop.test', to: ['b@shop.test'], ...request });
    const message = { id: 'm1', timeMs: 0, notices: [], omitted: 0 };
    const wanted = { receiver, message, to: only };
    return deliver({ clock, facts: { hostname } }, wanted, new AbortController().signal).catch(
      (error) => error,
    );
  };
  return { state, clock, send };
}

test.for([
  ['n1', 'shop.test'],
  ['n1.example.test', 'n1.example.test'],
])('the node %s greets as %s', async ([hostname, name]) => {
  const { state, send } = await relay();
  expect([await send({ hostname }), state.lines[0]]).toEqual([[], `EHLO ${name}`]);
});

test('each address has its own result, also if none is accepted', async () => {
  const replies = {
    'RCPT TO:<gone@shop.test>': '550 no such user',
    'RCPT TO:<full@shop.test>': '452 full',
  };
  const { state, send } = await relay({ answer: (line) => replies[line] });
  const to = ['b@shop.test', 'gone@SHOP.test', 'full@shop.test'];
  const refused = [
    { address: to[1], isFinal: true, message: expect.stringContaining('550 no such user') },
    { address: to[2], isFinal: false, message: expect.stringContaining('452 full') },
  ];
  expect([await send({ to }), await send({ to, only: to.slice(1) })]).toEqual([refused, refused]);
  expect(state.mails).toEqual([expect.stringContaining('Message-ID: <m1@shop.test>')]);
});

test.for([
  ['.', '554 spam', true, /relays mail/],
  ['.', '451 try later', false, /later/],
  ['EHLO', '421 closing', false, /later/],
  ['AUTH', '535 wrong password', true, /user and password/],
  ['MAIL', '530 Authentication required', true, /with a login/],
])('%s is refused with %s', async ([command, reply, isExpectedFinal, hint]) => {
  const { send } = await relay({ answer: (line) => (line.startsWith(command) ? reply : undefined) });
  const error = await send({ start: 'smtp://me:SECRET@' });
  expect([error.message, isFinal(error), error.hint]).toEqual([
    expect.stringContaining(reply),
    isExpectedFinal,
    expect.stringMatching(hint),
  ]);
});

test('the connection to a server that lags ends with the attempt', async () => {
  const { state, clock, send } = await relay({ answer: (line) => (line === 'DATA' ? null : undefined) });
  const sending = send();
  await expect.poll(() => state.lines, { timeout: 30_000 }).toContain('DATA');
  await clock.advance(120_000);
  expect(await sending).toMatchObject({
    isTemporary: true,
    message: expect.stringContaining('no answer'),
  });
  await expect.poll(() => state.closed, { timeout: 30_000 }).toBe(1);
});

test.for(['demanded', 'refused', 'broken'])(
  'a server on this machine gets one mail if its STARTTLS is %s',
  async (tls) => {
    const { state, send } = await relay({ tls });
    expect([await send({ start: 'smtp://me:SECRET@' }), state.mails.length]).toEqual([[], 1]);
  },
);

test.for([
  ['demanded', 'smtp://'],
  ['implicit', 'smtps://'],
])('a relay with %s TLS is only trusted with its own certificate', async ([tls, start]) => {
  const { state, send } = await relay({ tls, isRemote: true });
  const other = hostCertificate('relay.test').certificate;
  // The authority's certificate doesn't vouch for a server with another name.
  for (const certificate of [undefined, other, own.root]) {
    const { message, hint } = await send({ start, certificate });
    expect([message, hint]).toEqual([
      expect.not.stringContaining('Node.js'),
      expect.stringContaining('--certificate'),
    ]);
  }
  expect([await send({ start, certificate: own.certificate }), state.mails.length]).toEqual([[], 1]);
});

test('a password goes to no other machine without TLS, and smtps:// needs a port with TLS', async () => {
  const { state, send } = await relay({ isRemote: true });
  expect((await send({ start: 'smtp://me:SECRET@' })).hint).toContain('turn on STARTTLS');
  expect((await send({ start: 'smtps://me:SECRET@' })).hint).toContain('with smtp://');
  expect(state.lines.join()).not.toContain('AUTH');
});

test('a key beside the certificate is not stored', () => {
  const request = { url: 'smtp://b.test', from: 'a@b.test', to: ['a@b.test'], certificate: own.pem };
  expect(readReceiver('ops', request).mail.certificate).toBe(own.certificate + own.root);
});
