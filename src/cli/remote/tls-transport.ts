import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { passagePath } from '../../api/web.ts';
import { AppError } from '../../base/app-error.ts';
import { readSavedIfThere } from '../../os/files.ts';
import { codeOf, type HttpTransport, lostChangeHint } from '../../wire/http-client.ts';
import { transportThroughProxy } from '../../wire/proxy-passage.ts';
import { httpsUrlOf } from './address.ts';
import type { Remote } from './contexts.ts';

const connectMsMax = 15_000;

/** Sends requests to the TLS listener of a manager, once its certificate has been verified. Errors: CLI_REMOTE. */
export async function tlsTransport({
  address,
  origin,
  caFile,
  via,
  connectMs = connectMsMax,
}: Remote): Promise<{ readonly send: HttpTransport; readonly host: string }> {
  const url = httpsUrlOf(address, origin);
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  // A partial chain lets the file pin the server's own certificate.
  const trust =
    caFile === undefined
      ? {}
      : { ca: (await readSavedIfThere(caFile)) ?? [], allowPartialTrustChain: true };
  const dial = (): TLSSocket => {
    const name = isIP(host) === 0 ? { servername: host } : {};
    const socket = connect({
      // As in browsers and curl (RFC 6761). The system's resolver may not know these names.
      host: via ?? (host.endsWith('.localhost') ? 'localhost' : host),
      port: Number(url.port || 443),
      rejectUnauthorized: true,
      ...name,
      ...trust,
    });
    const giveUp = (): void => void socket.destroy(new Error('it does not respond'));
    socket.setNoDelay(true).setKeepAlive(true, 15_000).setTimeout(connectMs, giveUp);
    return socket.once('secureConnect', () => socket.setTimeout(0));
  };
  const unreachable = (cause: unknown): AppError =>
    new AppError({
      code: 'CLI_REMOTE',
      message:
        `can't reach the daemon at ${url.origin}: ` +
        (cause instanceof Error ? cause.message || codeOf(cause) : codeOf(cause)),
      hint: unreachableHint(codeOf(cause), url),
      cause,
    });
  const lost = (): AppError =>
    new AppError({
      code: 'CLI_REMOTE',
      message: `the connection to ${url.origin} was lost`,
      hint: lostChangeHint,
    });
  return {
    host,
    send: transportThroughProxy(
      { dial, openEvent: 'secureConnect', unreachable, lost, host: url.host },
      passagePath,
    ),
  };
}

/** `code`: that of the socket's error. */
export function unreachableHint(code: string, { hostname, origin }: URL): string {
  if (/^(ENOTFOUND|EAI_)/.test(code))
    return `the name ${hostname} does not resolve: check its spelling, its DNS records, and this machine's DNS server`;
  if (/CERT|SIGNATURE|ISSUER/.test(code))
    return (
      "use a name in its certificate, and trust its CA; `flotilla domain root` on the server prints Flotilla's own. " +
      `Then: flotilla context create NAME --docker host=${origin},ca=FILE, or the same with \`context update\``
    );
  return (
    'check that the server is up, and that its port is open; a manager serves the API over TLS after ' +
    '`flotilla ui publish HOST`, or with the setting ui.url: see docs/users.md'
  );
}
