import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { deliver } from '../../../src/actions/notifications/deliver.ts';
import { readReceiver } from '../../../src/actions/notifications/read-receiver.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { needDebian } from '../programs.ts';

/** aiosmtpd on a free port of loopback. It requires a login, and prints its port, and then each mail as JSON. */
const program = `
import asyncio, email, email.policy, json
from aiosmtpd.smtp import SMTP, AuthResult
class Handler:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith('nobody@'): return '550 no such user'
        envelope.rcpt_tos.append(address)
        return '250 OK'
    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        print(json.dumps({'to': envelope.rcpt_tos, 'headers': dict(mail), 'text': mail.get_content()}), flush=True)
        return '250 OK'
def check(server, session, envelope, mechanism, login):
    return AuthResult(success=login.password == b'p@ss', handled=False)
async def main():
    make = lambda: SMTP(Handler(), hostname='mail.test', authenticator=check, auth_required=True, auth_require_tls=False)
    server = await asyncio.get_running_loop().create_server(make, '127.0.0.1', 0)
    print(server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()
asyncio.run(main())
`;

let server: ChildProcess;
let port: number;
const lines: string[] = [];

beforeAll(async () => {
  await needDebian('/usr/lib/python3/dist-packages/aiosmtpd/__init__.py=python3-aiosmtpd');
  server = spawn('/usr/bin/python3', ['-c', program], { stdio: ['ignore', 'pipe', 'ignore'] });
  const output = createInterface(server.stdout).on('line', (line) => lines.push(line));
  await once(output, 'line');
  port = Number(lines.shift());
}, 180_000);
afterAll(() => void server.kill());

function send(password: string, to: string[]) {
  const receiver = readReceiver('ops', {
    url: `smtp://ops%40shop.test:${password}@127.0.0.1:${port}`,
    to,
  });
  const notice = {
    event: 'problem',
    severity: 'critical',
    subject: 'route é\r\nBcc: x@y.test',
    sinceMs: 0,
    text: '<b>down</b>',
  };
  const message = { id: 'm1', timeMs: 0, notices: [notice], omitted: 0 };
  return deliver(
    { clock: realClock, facts: { hostname: 'n1' } },
    { receiver, message },
    new AbortController().signal,
  );
}

test('a real mail server gets plain text, and a name adds no header', async () => {
  await send('p%40ss', ['a@shop.test', 'b@shop.test']);
  await expect.poll(() => lines, { timeout: 30_000 }).toHaveLength(1);
  const { to, headers, text } = JSON.parse(lines[0]);
  expect(to).toEqual(['a@shop.test', 'b@shop.test']);
  expect(headers).toMatchObject({
    From: 'ops@shop.test',
    Subject: '[n1] CRITICAL route é  Bcc: x@y.test',
  });
  expect([headers['Content-Type'], headers.Bcc]).toEqual([
    expect.stringMatching(/^text\/plain/),
    undefined,
  ]);
  expect(text).toContain('<b>down</b>');
});

test('a wrong password and a rejected address are failures', async () => {
  await expect(send('wrong', ['a@shop.test'])).rejects.toThrow(
    /has not accepted the message: Invalid login: 535/,
  );
  expect(await send('p%40ss', ['a@shop.test', 'nobody@shop.test'])).toMatchObject([
    { isFinal: true, message: expect.stringContaining('rejected nobody@shop.test: 550 no such user') },
  ]);
});
