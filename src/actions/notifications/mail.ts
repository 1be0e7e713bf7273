import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect, isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import { createTransport } from 'nodemailer';
import { AppError, messageOf } from '../../base/app-error.ts';
import { isRecord, listIn } from '../../base/record.ts';
import { leaveOnAbort } from '../../base/shared-work.ts';
import type { Receiver } from '../../model/problems/notifications.ts';
import type { RefusedAddress } from '../../model/problems/outbox.ts';
import { isLoopback } from '../../os/outbound/loopback.ts';
import { trustSystemAuthorities } from '../../os/registry-certificates.ts';
import { loginOf } from './read-receiver.ts';

/** `sender`: the name of this host. `envelopeTo`: the addresses of `to` that get it this time. */
type Mail = NonNullable<Receiver['mail']> & {
  readonly id: string;
  readonly sender: string;
  readonly envelopeTo: readonly string[];
  readonly subject: string;
  readonly text: string;
};

const greetingMsMax = 20_000;
const silentMsMax = 60_000;

/**
 * Sends plain text. A password only leaves the machine over TLS. Out: the addresses that the server has refused.
 * Errors: DAEMON_NOTIFY_FAILED, and the signal's reason.
 */
export async function sendMail(url: URL, mail: Mail, signal: AbortSignal): Promise<RefusedAddress[]> {
  trustSystemAuthorities();
  // A mail server on this machine usually has a certificate that it has signed itself, if its TLS works at all.
  const isTlsOptional =
    url.protocol === 'smtp:' && isLoopback(url.hostname) && mail.certificate === undefined;
  const tls = isTlsOptional ? { rejectUnauthorized: false } : trusting(mail.certificate);
  try {
    const sent = await transmit(url, { mail, tls }, signal).catch((error: unknown) => {
      if (!isTlsOptional || !isTlsFailure(error)) throw error;
      return transmit(url, { mail, tls: null }, signal);
    });
    return refusalsIn(sent, mail);
  } catch (thrown) {
    signal.throwIfAborted();
    const refused = refusalsIn(thrown, mail);
    if (refused.length === mail.envelopeTo.length) return refused;
    const error: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown;
    throw new AppError({
      code: 'DAEMON_NOTIFY_FAILED',
      // Node adds advice about its own flags.
      message: messageOf(error).replace(/; if the root CA is installed locally.*/, ''),
      hint: hintFor(error, url),
      isTemporary: !isFinalReply(error),
    });
  }
}

/** `tls`: null turns STARTTLS off. */
async function transmit(
  url: URL,
  { mail, tls }: { readonly mail: Mail; readonly tls: ConnectionOptions | null },
  signal: AbortSignal,
): Promise<unknown> {
  const { id, from, to, envelopeTo, subject, text, sender } = mail;
  const login = loginOf(url);
  const server = { host: url.hostname.replace(/^\[|\]$/g, ''), port: portOf(url) };
  const domain = from.slice(from.indexOf('@') + 1);
  // Relays refuse a greeting without a full name.
  const name = [sender, domain].find((one) => one.includes('.') && isIP(one) === 0);
  // NOTE: nodemailer can't end its own connection, which could then deliver a mail that counts as failed.
  const connection = connect(server).on('error', () => undefined);
  using _ = { [Symbol.dispose]: () => connection.destroy() };
  const giveUp = (): void =>
    void connection.destroy(new Error(`no connection within ${greetingMsMax / 1000} seconds`));
  await once(connection.setTimeout(greetingMsMax, giveUp), 'connect', { signal });
  connection.setTimeout(0, giveUp);
  const transport = createTransport({
    ...server,
    connection,
    secure: url.protocol === 'smtps:',
    requireTLS: mail.certificate !== undefined || (login !== null && !isLoopback(url.hostname)),
    ...(tls === null ? { ignoreTLS: true } : { tls }),
    ...(name === undefined ? {} : { name }),
    ...(login === null ? {} : { auth: login }),
    greetingTimeout: greetingMsMax,
    socketTimeout: silentMsMax,
  });
  const sending = transport.sendMail({
    from,
    to: [...to],
    envelope: { from, to: [...envelopeTo] },
    messageId: `<${id}@${domain}>`,
    subject,
    text,
    headers: { 'Auto-Submitted': 'auto-generated' },
  });
  return await leaveOnAbort(sending, signal);
}

/** In: the certificate of an authority, or that of the server itself, which may then have any name. */
function trusting(certificate: string | undefined): ConnectionOptions {
  if (certificate === undefined) return {};
  const { fingerprint256 } = new X509Certificate(certificate);
  return {
    ca: certificate,
    allowPartialTrustChain: true,
    checkServerIdentity: (host, shown) =>
      shown.fingerprint256 === fingerprint256 ? undefined : checkServerIdentity(host, shown),
  };
}

function portOf({ port, protocol }: URL): number {
  return Number(port || (protocol === 'smtps:' ? 465 : 587));
}

/** In: a result or an error of nodemailer, which writes domains in lower case. */
function refusalsIn(result: unknown, { envelopeTo }: Mail): RefusedAddress[] {
  const errors = (isRecord(result) ? listIn(result, 'rejectedErrors') : null) ?? [];
  return envelopeTo.flatMap((address) => {
    const error = errors.find(
      (one) => String(fieldOf(one, 'recipient')).toLowerCase() === address.toLowerCase(),
    );
    if (error === undefined) return [];
    return { address, message: String(fieldOf(error, 'response')), isFinal: isFinalReply(error) };
  });
}

/** Source: RFC 5321, section 4.2.1. */
function isFinalReply(error: unknown): boolean {
  return Number(fieldOf(error, 'responseCode')) >= 500;
}

function isTlsFailure(error: unknown): boolean {
  return (
    fieldOf(error, 'code') === 'ETLS' ||
    /^ERR_SSL_|^EPROTO$/.test(String(fieldOf(error, 'originalCode')))
  );
}

function hintFor(error: unknown, url: URL): string | undefined {
  const [code, cause] = [fieldOf(error, 'code'), String(fieldOf(error, 'originalCode'))];
  const isSecure = url.protocol === 'smtps:';
  const again = 'add the receiver again';
  if (/^CERT_(?:HAS_EXPIRED|NOT_YET_VALID)$/.test(cause)) return "renew the mail server's certificate";
  if (/CERT|^UNABLE_TO_VERIFY/.test(cause))
    return (
      `if you trust this server, ${again} with --certificate relay.pem, after: openssl s_client ` +
      `${isSecure ? '' : '-starttls smtp '}-connect ${url.hostname}:${portOf(url)} </dev/null | openssl x509 >relay.pem`
    );
  if (isSecure && isTlsFailure(error))
    return `if this port does not begin with TLS, ${again} with smtp://`;
  if (code === 'ETLS')
    return 'a password or --certificate needs TLS: turn on STARTTLS in the mail server';
  if (!isSecure && fieldOf(error, 'timeoutType') === 'GREETING_TIMEOUT')
    return `if this port begins with TLS, as 465 does, ${again} with smtps://`;
  if (code === 'EAUTH') return `${again} with the right user and password`;
  if (fieldOf(error, 'responseCode') === 530)
    return `${again} with a login: ${url.protocol}//USER:PASSWORD@${url.host}`;
  if (fieldOf(error, 'responseCode') === undefined) return undefined;
  return isFinalReply(error)
    ? 'check that the server relays mail from this node and this sender'
    : 'try again later';
}

function fieldOf(value: unknown, key: string): unknown {
  return isRecord(value) ? value[key] : undefined;
}
