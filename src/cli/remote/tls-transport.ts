import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { AppError } from '../../base/app-error.ts';
import { readTextIfThere } from '../../os/files.ts';
import { codeOf, type HttpTransport, transportOver } from '../../wire/http-client.ts';
import { httpsUrlOf } from './address.ts';
import type { Remote } from './contexts.ts';

const connectMsMax = 15_000;

/** Sends requests to the TLS listener of a manager, once its certificate has been verified. Errors: CLI_REMOTE. */
export async function tlsTransport({
  address,
  origin,
  caFile,
}: Remote): Promise<{ readonly send: HttpTransport; readonly host: string }> {
  const url = httpsUrlOf(address, origin);
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  // A partial chain lets the file pin the server's own certificate.
  const trust =
    caFile === undefined
      ? {}
      : { ca: (await readTextIfThere(caFile)) ?? [], allowPartialTrustChain: true };
  const dial = (): TLSSocket => {
    const name = isIP(host) === 0 ? { servername: host } : {};
    const socket = connect({
      host,
      port: Number(url.port || 443),
      rejectUnauthorized: true,
      ...name,
      ...trust,
    });
    const giveUp = (): void => void socket.destroy(new Error('it does not respond'));
    socket.setNoDelay(true).setKeepAlive(true, 15_000).setTimeout(connectMsMax, giveUp);
    return socket.once('secureConnect', () => socket.setTimeout(0));
  };
  const unreachable = (cause: unknown): AppError =>
    new AppError({
      code: 'CLI_REMOTE',
      message: `can't reach the daemon at ${url.origin}: ${cause instanceof Error ? cause.message || codeOf(cause) : codeOf(cause)}`,
      hint: /CERT|SIGNATURE|ISSUER/.test(codeOf(cause))
        ? `use a name in its certificate, and trust that: flotilla context update NAME --docker host=${url.origin},ca=FILE`
        : 'a manager only serves the API over TLS with the setting ui.url: see docs/users.md',
      cause,
    });
  const lost = (): AppError =>
    new AppError({
      code: 'CLI_REMOTE',
      message: `the connection to ${url.origin} was lost`,
      hint: 'a change that was accepted continues; run the command again to follow it',
    });
  return {
    host,
    send: transportOver({ dial, openEvent: 'secureConnect', unreachable, lost, host: url.host }),
  };
}
