import { AppError, isAppError, messageOf } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { isFinal, isTemporaryStatus, retryAfterMs } from '../../base/failure.ts';
import { isRecord, parseJson } from '../../base/record.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import { programVersion } from '../../base/version.ts';
import type { Notification, Receiver } from '../../model/problems/notifications.ts';
import type { RefusedAddress } from '../../model/problems/outbox.ts';
import { fetchOutside } from '../../os/outbound/outbound.ts';
import type { NodeParts } from '../context.ts';
import { loginOf } from './read-receiver.ts';
import { type Post, postOf } from './requests.ts';
import { bodyOf, oneLine, titleOf } from './text.ts';

type Parts = Pick<NodeParts, 'clock' | 'proxies' | 'facts'>;
/** `message` is null for a heartbeat. `to`: only these of the receiver's addresses. */
type Wanted = {
  readonly receiver: Receiver;
  readonly message: Notification | null;
  readonly to?: readonly string[];
};

const requestMsMax = 20_000;
/** A mail takes several commands, and servers delay their answers on purpose. */
const mailMsMax = 120_000;
const reasonBytesMax = 4_096;

/**
 * One attempt. Out: the addresses that a mail server has refused. Errors: DAEMON_NOTIFY_FAILED, which only names the
 * URL's host. It is only final if the server has said so.
 */
export async function deliver(
  parts: Parts,
  wanted: Wanted,
  signal: AbortSignal,
): Promise<RefusedAddress[]> {
  const url = new URL(wanted.receiver.url);
  const msMax = wanted.receiver.mail === undefined ? requestMsMax : mailMsMax;
  using late = timeout(parts.clock, msMax);
  try {
    const refused = await send(parts, wanted, AbortSignal.any([signal, late]));
    return refused.map((one) => ({
      ...one,
      message: `${url.host} has rejected ${one.address}: ${withoutSecrets(one.message, url)}`,
    }));
  } catch (thrown) {
    signal.throwIfAborted();
    const error: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown;
    const answer = isAppError(error) ? error : null;
    const isLate = late.aborted && answer === null;
    const reason = isLate ? `no answer within ${msMax / 1000} seconds` : messageOf(error);
    throw new AppError({
      code: 'DAEMON_NOTIFY_FAILED',
      message: `${url.host} has not accepted the message: ${withoutSecrets(reason, url)}`,
      hint: answer?.hint ?? `check the URL, and that ${parts.facts.hostname} can reach it`,
      isTemporary: !isFinal(error),
      retryAfterMs: answer?.retryAfterMs,
    });
  }
}

async function send(
  parts: Parts,
  { receiver, message, to }: Wanted,
  signal: AbortSignal,
): Promise<RefusedAddress[]> {
  const url = new URL(receiver.url);
  const sender = parts.facts.hostname;
  if (message === null) await request(parts, { url, headers: {} }, signal);
  else if (receiver.mail === undefined)
    await request(parts, postOf(receiver, message, { sender, nowMs: parts.clock.nowMs() }), signal);
  else {
    const content = { id: message.id, subject: titleOf(message, sender), text: `${bodyOf(message)}\n` };
    const mail = { ...receiver.mail, ...content, sender, envelopeTo: to ?? receiver.mail.to };
    return (await import('./mail.ts')).sendMail(url, mail, signal);
  }
  return [];
}

/** Without a body, it is a GET. */
async function request(
  { proxies, clock }: Parts,
  { url: given, headers, body }: Omit<Post, 'body'> & Partial<Post>,
  signal: AbortSignal,
): Promise<void> {
  const basic = basicLoginOf(given);
  const url = Object.assign(new URL(given), { username: '', password: '' });
  const response = await fetchOutside(proxies, url.href, {
    ...(body === undefined ? {} : { method: 'POST', body }),
    headers: {
      ...headers,
      'user-agent': `flotilla/${programVersion}`,
      ...(basic === '' ? {} : { authorization: `Basic ${basic}` }),
    },
    signal,
    reasonBytesMax,
  });
  const { ok, status } = response;
  if (ok) return;
  const reason = reasonIn(await response.text());
  const isTemporary = isTemporaryStatus(status);
  throw new AppError({
    code: 'DAEMON_NOTIFY_FAILED',
    message: `status ${status}${reason === '' ? '' : `: ${reason}`}`,
    hint: isTemporary
      ? 'try again later'
      : 'check the URL, and add the receiver again with the right one',
    isTemporary,
    retryAfterMs: isTemporary ? retryAfterMs(response.headers.get('retry-after'), clock.nowMs()) : 0,
  });
}

/** Slack answers with a word, Discord with `message` in JSON, and ntfy with `error`. A web page explains nothing. */
function reasonIn(body: string): string {
  const json = parseJson(body);
  const said = isRecord(json) ? (json['message'] ?? json['error']) : undefined;
  return typeof said === 'string' ? said : /^\s*</.test(body) ? '' : body.trim();
}

function basicLoginOf(url: URL): string {
  const login = loginOf(url);
  return login === null ? '' : Buffer.from(`${login.user}:${login.pass}`).toString('base64');
}

/** A server may quote the request. Short parts of a path or a query are words rather than tokens. */
function withoutSecrets(text: string, url: URL): string {
  const { pathname, search, password } = url;
  const tokens = `${pathname}${search}`.split(/[/?&=]/).filter((one) => one.length >= 10);
  const secrets = [pathname, search, ...tokens, basicLoginOf(url), password, loginOf(url)?.pass ?? ''];
  const hidden = secrets
    .filter((one) => one.length > 1)
    .reduce((rest, one) => rest.replaceAll(one, '***'), withoutLogins(text));
  return oneLine(hidden).replace(/\s+/g, ' ').trim().slice(0, 300);
}
