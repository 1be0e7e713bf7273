import { once } from 'node:events';
import { createServer } from 'node:http';
import { describe, expect, onTestFinished, test } from 'vitest';
import { verifyWebhook } from '../../src/actions/git/webhooks.ts';
import { deliver } from '../../src/actions/notifications/deliver.ts';
import { readReceiver } from '../../src/actions/notifications/read-receiver.ts';
import { postOf } from '../../src/actions/notifications/requests.ts';
import { isFinal } from '../../src/base/failure.ts';
import { noProxies } from '../../src/os/outbound/proxy-rules.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { fc } from '../property.ts';

const notice = {
  event: 'problem',
  severity: 'critical',
  subject: 'service shop_web',
  projectName: 'shop',
  sinceMs: 0,
  text: 'it fails',
  fix: '`flotilla why shop_web`',
};
const messageOf = (...notices: object[]) => ({ id: 'm1', timeMs: 0, notices, omitted: 0 });
const hostile = messageOf({
  ...notice,
  subject: 'route a\r\nBcc: b',
  text: '<!channel> & @everyone ``` [a](b)',
});

/** Delivers a message to a server on loopback. Out: the requests that it has received, and the error. */
async function delivered(
  type: string,
  message: object | null,
  { status = 200, path = '/in/TOKEN', login = '', respond } = {},
) {
  const [requests, clock] = [[], new ManualClock()];
  const server = createServer((request, response) => {
    const { method, url, headers } = request;
    void request.toArray().then((chunks) => {
      requests.push({ method, url, headers, body: Buffer.concat(chunks) });
      if (respond === undefined) response.writeHead(status, { location: '/elsewhere' }).end();
      else respond(response, clock);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://${login}127.0.0.1:${server.address().port}${path}`;
  const receiver = { ...readReceiver('ops', { url, type }), secret: 'whsec_c2VjcmV0' };
  const parts = {
    clock: { ...realClock, after: clock.after },
    proxies: noProxies,
    facts: { hostname: 'n1' },
  };
  const error = await deliver(parts, { receiver, message }, new AbortController().signal).then(
    () => undefined,
    (thrown) => thrown,
  );
  const [first] = requests;
  return { requests, error, ...first, json: JSON.parse(String(first.body) || 'null') };
}

describe('a message', () => {
  test('for a webhook is JSON with a signature by Standard Webhooks', async () => {
    const { json, headers, body } = await delivered('webhook', messageOf(notice));
    expect(json).toMatchObject({
      id: 'm1',
      sender: 'n1',
      title: '[n1] CRITICAL service shop_web',
      notices: [notice],
    });
    const verify = (secret: string) => verifyWebhook({ headers, body }, secret, Date.now());
    expect(() => verify('whsec_c2VjcmV0')).not.toThrow();
    expect(() => verify('whsec_b3RoZXI=')).toThrow(/signature/);
  });

  test('for Slack mentions nobody', async () => {
    const { json } = await delivered('slack', hostile);
    expect(json).toMatchObject({
      mrkdwn: false,
      text: expect.stringContaining('&lt;!channel&gt; &amp; @everyone'),
    });
  });

  test("for Discord mentions nobody, and can't leave its code block", async () => {
    const { json, url } = await delivered('discord', hostile, { path: '/api/webhooks/1/T?thread_id=2' });
    expect([url, json.allowed_mentions]).toEqual([
      '/api/webhooks/1/T?thread_id=2&wait=true',
      { parse: [] },
    ]);
    expect(json.content).toMatch(/^```\n[^`]*route a {2}Bcc: b[^`]*\n```$/);
  });

  test('for ntfy goes to the root of its server, with the login of the URL', async () => {
    const { json, url, headers } = await delivered('ntfy', messageOf(notice), {
      path: '/ntfy/alarms',
      login: ':tk%40@',
    });
    expect([url, headers.authorization]).toEqual(['/ntfy/', `Basic ${btoa(':tk@')}`]);
    expect(json).toMatchObject({
      topic: 'alarms',
      priority: 4,
      message: expect.stringContaining('it fails'),
    });
  });

  test('fits the limits of Discord and ntfy, whatever it says', async () => {
    const text = fc.string({ unit: 'binary', maxLength: 400, size: 'max' });
    const notices = fc.array(fc.record({ subject: text, text, fix: text }), {
      minLength: 1,
      maxLength: 20,
    });
    await fc.assert(
      fc.property(notices, (all) => {
        const message = messageOf(...all.map((one) => ({ ...notice, ...one })));
        const json = (type: string) =>
          JSON.parse(
            postOf({ type, url: 'https://chat.test/a' }, message, { sender: 'n1', nowMs: 0 }).body,
          );
        expect(json('discord').content.length).toBeLessThanOrEqual(2000);
        expect(Buffer.byteLength(json('ntfy').message)).toBeLessThanOrEqual(4096);
      }),
    );
  });

  test.for([302, 404, 500])('fails with the status %d, and the error has no secret', async (status) => {
    const { error, requests } = await delivered('slack', messageOf(notice), { status, login: 'me:pw@' });
    expect(requests).toHaveLength(1);
    expect(error.message).toMatch(
      new RegExp(`^127.0.0.1:\\d+ has not accepted the message: status ${status}$`),
    );
  });
});

describe('a refusal', () => {
  const refused = async (respond, path?: string) =>
    (await delivered('slack', messageOf(notice), { respond, path })).error;

  test.for([
    [410, 'channel_is_archived', 'status 410: channel_is_archived', true],
    [404, '{"message": "Unknown Webhook", "code": 10015}', 'status 404: Unknown Webhook', true],
    [429, '{"code":42901,"error":"limit reached"}', 'status 429: limit reached', false],
    [502, '<html><body>Bad Gateway', 'status 502', false],
    [400, 'no\r\n\x1b[2Jway', 'status 400: no [2Jway', true],
    [404, 'Cannot POST /in/0123456789ab: 0123456789ab', 'status 404: Cannot POST ***: ***', true],
  ])('%d with %j has its reason', async ([status, body, reason, isExpectedFinal]) => {
    const error = await refused((response) => response.writeHead(status).end(body), '/in/0123456789ab');
    expect([error.message.split('the message: ')[1], isFinal(error)]).toEqual([reason, isExpectedFinal]);
  });

  test('passes on Retry-After', async () => {
    const error = await refused((response) => response.writeHead(429, { 'retry-after': '120' }).end());
    expect(error.retryAfterMs).toBe(120_000);
  });

  test('is temporary if the server hangs up, or never answers', async () => {
    const errors = [
      await refused((response) => response.destroy()),
      await refused((_, clock) => clock.advance(20_000)),
    ];
    expect(errors.map(isFinal)).toEqual([false, false]);
    expect(errors[1].message).toContain('no answer within 20 seconds');
  });

  test('is decided by the status, even if the body never ends', async () => {
    const endless = (status: number) => (response) => response.writeHead(status).write('x'.repeat(5000));
    expect(await refused(endless(200))).toBeUndefined();
    expect((await refused(endless(403))).message).toMatch(/status 403: x{200,300}$/);
  });
});

test('a heartbeat is a GET', async () => {
  expect(await delivered('heartbeat', null)).toMatchObject({
    method: 'GET',
    url: '/in/TOKEN',
    error: undefined,
  });
});

test.for([
  ['https://hooks.slack.com/services/T/B/x', 'slack'],
  ['https://discord.com/api/webhooks/1/x', 'discord'],
  ['https://discord.com/api/webhooks/1/x/slack', 'slack'],
  ['https://ntfy.sh/alarms', 'ntfy'],
  ['https://hooks.slack.com.example.com/x', 'webhook'],
])('%s has the type %s', ([url, type]) => {
  expect(readReceiver('ops', { url }).type).toBe(type);
});

test.for([
  [{ url: 'hooks.example.com/SECRET' }, /not valid/],
  [{ url: 'file:///SECRET' }, /not valid/],
  [{ url: 'https://a:SECRET%@b.test/' }, /login/],
  [{ url: 'smtp://a:SECRET#1@b.test:587' }, /login/],
  [{ url: 'smtp://a:12/SECRET@b.test' }, /login/],
  [{ url: 'https://a:SECRET?@b.test/' }, /login/],
  [{ url: 'smtp://b.test', from: 'a@b.test', to: ['a@b.test'], certificate: 'SECRET' }, /certificate/],
  [{ url: 'https://ntfy.sh/' }, /topic/],
  [{ url: 'https://a.test/SECRET', type: 'email' }, /does not fit/],
  [{ url: 'https://a.test/SECRET', to: ['a@b.test'] }, /only apply to e-mail/],
  [{ url: 'https://a.test/SECRET', type: 'heartbeat', withReleases: true }, /gets no messages/],
  [{ url: 'https://a.test/SECRET', projects: ['a,b'] }, /not the name/],
  [{ url: 'smtp://a:SECRET@b.test' }, /an address to go to/],
  [{ url: 'smtp://a:SECRET@b.test', to: ['a@b.test'] }, /a sender/],
  [{ url: 'smtp://b.test?sendmail=true', to: ['a@b.test'] }, /ends with its port/],
  [
    { url: 'smtp://b.test', from: 'a@b.test', to: ['a@b.test\r\nBcc: c@d.test'] },
    /not an e-mail address/,
  ],
])('%j is refused', ([request, expected]) => {
  expect(() => readReceiver('ops', request)).toThrow(expected);
  expect(() => readReceiver('ops', request)).not.toThrow(/SECRET/);
});
