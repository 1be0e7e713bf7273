import { constants, X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { createServer, type Server } from 'node:https';
import { isIPv6 } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  connect,
  createSecureContext,
  type PeerCertificate,
  type SecureContext,
  TLSSocket,
} from 'node:tls';
import { AppError } from '../base/app-error.ts';
import { derived } from '../base/derived.ts';
import type { Secret } from '../base/secret.ts';
import { realClock } from '../os/real-clock.ts';
import { silentBeatsMax, watchedCalls } from './call-watch.ts';
import { codeOf, type HttpTransport, transportOver } from './http-client.ts';
import type { RemoteEnd } from './http-server.ts';
import { limitUnproven, type UnprovenLimits } from './unproven-clients.ts';

/** A node's own certificate, and the CA whose certificates it accepts. PEM. */
export type NodeCredentials = {
  readonly certificate: string;
  readonly privateKey: Secret;
  readonly ca: string;
};

const minVersion = 'TLSv1.3';
/** Then the kernel asks every second whether the other node is still there, ten times. */
const keepAliveMs = 20_000;
/** More than the nodes that reconnect at the same time after a change of leader. */
const unprovenMax: UnprovenLimits = { all: 1_000, perAddress: 100 };

/**
 * The server for other nodes. It requests a client certificate but doesn't require one: each route decides
 * with `remoteEndOf`. `replaceCredentials`: for new connections.
 */
export function createNodeServer(
  credentials: NodeCredentials,
  unproven: UnprovenLimits = unprovenMax,
): {
  readonly server: Server;
  readonly remoteEndOf: (request: IncomingMessage) => RemoteEnd;
  readonly replaceCredentials: (credentials: NodeCredentials) => void;
} {
  let { ca } = credentials;
  const server = createServer({
    ...serverOptionsOf(credentials),
    requestCert: true,
    rejectUnauthorized: false,
    keepAliveTimeout: 30_000,
    handshakeTimeout: 10_000,
    headersTimeout: 10_000,
    requestTimeout: 0,
    // Otherwise, a call to a node that has lost power never ends.
    keepAlive: true,
    keepAliveInitialDelay: keepAliveMs,
  });
  limitUnproven(server, unproven);
  return {
    server,
    remoteEndOf: (request) => remoteEndOf(request, ca),
    replaceCredentials: (next) => {
      ca = next.ca;
      server.setSecureContext(serverOptionsOf(next));
    },
  };
}

/** NOTE: the certificate of a resumed TLS session is not checked again, even if it has expired: so there are none. */
function serverOptionsOf(credentials: NodeCredentials) {
  return { ...tlsOptionsOf(credentials), secureOptions: constants.SSL_OP_NO_TICKET } as const;
}

function remoteEndOf({ socket }: IncomingMessage, ca: string): RemoteEnd {
  // A server on `::` sees its IPv4 clients at mapped addresses.
  const address = (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '');
  if (!(socket instanceof TLSSocket)) return { address, certificate: null };
  const { subject, valid_to: validTo } = socket.getPeerCertificate();
  // NOTE: contrary to its type, this is an empty object for a client without a certificate.
  if (subject === undefined) return { address, certificate: null };
  return {
    address,
    certificate: { subject, problem: problemOf(socket, ca), untilMs: Date.parse(validTo) },
  };
}

/**
 * Why a client's certificate is not trusted. NOTE: this is OpenSSL's name of the error; the type says Error, but
 * the value is a string. Of several errors, OpenSSL only reports the last one: a certificate with wrong dates may be
 * anyone's, so its signature is checked again.
 */
function problemOf(socket: TLSSocket, ca: string): string | null {
  if (socket.authorized) return null;
  const problem = String(socket.authorizationError);
  return isOutOfDate(problem) && !isSigned(socket.getPeerX509Certificate(), ca)
    ? 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'
    : problem;
}

/** Whether OpenSSL has only refused the dates of a certificate. */
export function isOutOfDate(problem: string): boolean {
  return problem === 'CERT_HAS_EXPIRED' || problem === 'CERT_NOT_YET_VALID';
}

/** Whether one of the CAs has signed this certificate itself. */
function isSigned(certificate: X509Certificate | undefined, ca: string): boolean {
  const cas = ca.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return cas.some((one) => certificate?.verify(new X509Certificate(one).publicKey) === true);
}

export type NodeAddress = { readonly host: string; readonly port: number };

/**
 * Connects to a node over TLS. Without `credentials.ca` the server is not authenticated, so nothing secret
 * may be sent.
 * Errors: WIRE_NO_MANAGER, WIRE_NOT_TRUSTED; WIRE_LOST, also if it is silent for too long.
 */
export function nodeTransport(options: {
  readonly address: NodeAddress;
  readonly credentials: Partial<NodeCredentials>;
  /** Why this certificate doesn't belong to the expected node; null if it does. */
  readonly refusal: (subject: PeerCertificate['subject']) => string | null;
  /** Gives up connections that are not open yet, so nothing was sent. */
  readonly abandon?: AbortSignal | undefined;
  /** A connection that leads to the node already. It serves for one call. */
  readonly tunnel?: Duplex | undefined;
}): HttpTransport<Duplex> {
  const { address, credentials, refusal, abandon } = options;
  const { host, port } = address;
  const transport = transportOver({
    dial: () => {
      const socket = connect({
        host,
        port,
        socket: options.tunnel,
        secureContext: secureContextOf(credentials),
        rejectUnauthorized: credentials.ca !== undefined,
        checkServerIdentity: (_host, { subject }) => {
          const problem = refusal(subject);
          return problem === null ? undefined : notTrusted(address, problem);
        },
      });
      const end = (): void => void socket.destroy(new Error('the attempt was abandoned'));
      abandon?.addEventListener('abort', end);
      for (const event of ['secureConnect', 'close'])
        socket.once(event, () => abandon?.removeEventListener('abort', end));
      // Closes a connection whose packets are lost, now or later.
      socket.setKeepAlive(true, keepAliveMs);
      return socket;
    },
    openEvent: 'secureConnect',
    unreachable: (cause) => unreachable(address, cause),
    lost: () => lost(address, 'closed the connection before its response was complete'),
  });
  const silent = (isSent: boolean): AppError =>
    isSent
      ? lost(address, `has not responded for ${silentBeatsMax.open} s`)
      : unreachable(address, 'ETIMEDOUT');
  return watchedCalls(transport, { clock: realClock, silent });
}

function lost(address: NodeAddress, what: string): AppError {
  return new AppError({
    code: 'WIRE_LOST',
    message: `the manager at ${addressText(address)} ${what}`,
    hint: 'if the change was stored, it continues under the next leader: flotilla service ls shows the current state',
  });
}

/** Reading a key and certificates takes milliseconds, so all connections with the same credentials share the result. */
export const secureContextOf: (credentials: Partial<NodeCredentials>) => SecureContext = derived(
  (credentials) => createSecureContext(tlsOptionsOf(credentials)),
);

export function tlsOptionsOf({ certificate, privateKey, ca }: Partial<NodeCredentials>) {
  return {
    minVersion,
    ...(certificate === undefined ? {} : { cert: certificate }),
    ...(privateKey === undefined ? {} : { key: privateKey.reveal() }),
    ...(ca === undefined ? {} : { ca }),
  } as const;
}

function unreachable(address: NodeAddress, cause: unknown): AppError {
  const code = codeOf(cause);
  if (/CERT|SIGNATURE|SSL|TLS/.test(code)) return notTrusted(address, code);
  return new AppError({
    code: 'WIRE_NO_MANAGER',
    message: `no manager responds at ${addressText(address)} (${code})`,
    hint:
      'check the address, that its daemon runs, and that no firewall closes the port' +
      (code === 'ETIMEDOUT' ? `; with ufw, run there: sudo ufw allow ${address.port}` : ''),
    cause,
  });
}

function notTrusted(address: NodeAddress, problem: string): AppError {
  return new AppError({
    code: 'WIRE_NOT_TRUSTED',
    message:
      `the node at ${addressText(address)} could not prove that it is a manager of this cluster: ` +
      `${problem}`,
    hint:
      'check the address, whose port is usually 2377, and compare the clocks of both machines; ' +
      'this also happens with a join token of another cluster',
  });
}

export function addressText({ host, port }: NodeAddress): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** In: `10.0.0.1`, `node1:2377`, `2001:db8::1`, `[2001:db8::1]:2377`. Null if it is invalid. */
export function parseNodeAddress(text: string, defaultPort: number): NodeAddress | null {
  if (isIPv6(text) && !text.includes('%')) return { host: text, port: defaultPort };
  const [, bracketed, plain, digits] =
    /^(?:\[([0-9a-f:.]+)\]|([^:\s/[\]]+))(?::(\d{1,5}))?$/i.exec(text) ?? [];
  const host = bracketed ?? plain;
  const port = digits === undefined ? defaultPort : Number(digits);
  return host === undefined || port < 1 || port > 65_535 ? null : { host, port };
}
