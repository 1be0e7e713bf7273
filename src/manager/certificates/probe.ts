import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { type Clock, timeout } from '../../base/clock.ts';
import { isOutsideAddress } from '../outside-hosts.ts';

/** Why a name does not lead to the cluster. `isCertain`: the CA would most likely fail, too. */
export type Miss = { readonly detail: string; readonly isCertain: boolean };

const token = 'flotilla-probe';
const answerMsMax = 5_000;
const answerLengthMax = 1_000;

/** `hasProxy`: the leader reaches the CA through a proxy, so its DNS server may not know public names. */
type ProbeOptions = { readonly thumbprint: string; readonly clock: Clock; readonly hasProxy?: boolean };

/** The network, which tests replace. */
type Reach = {
  readonly resolve: (host: string) => Promise<LookupAddress[]>;
  readonly fetch: typeof fetchAnswer;
};

/**
 * Fetches the answer to a challenge as the CA would, which costs no order. null: a proxy of this cluster has answered.
 * A failed connection proves nothing, because many networks can't reach their own public address. Nor does a redirect,
 * which the CA follows.
 */
export async function probeHost(
  host: string,
  { thumbprint, clock, hasProxy = false }: ProbeOptions,
  { resolve, fetch }: Reach = { resolve: (name) => lookup(name, { all: true }), fetch: fetchAnswer },
): Promise<Miss | null> {
  try {
    const addresses = (await resolve(host)).filter(isOutsideAddress);
    // The file of hosts often maps the machine's own name to a loopback address.
    if (addresses.length === 0) return { detail: 'it has only local addresses', isCertain: false };
    using signal = timeout(clock, answerMsMax);
    const { status, body } = await fetch({ host, port: 80, addresses }, signal);
    if (body === `${token}.${thumbprint}`) return null;
    // NOTE: deployers read the detail, so it has nothing of the response.
    return { detail: 'another server answers', isCertain: status === 200 || status === 404 };
  } catch (error) {
    const isUnknown = error instanceof Error && 'code' in error && error.code === 'ENOTFOUND';
    return {
      detail: isUnknown ? 'it has no DNS record' : 'port 80 does not answer',
      isCertain: isUnknown && !hasProxy,
    };
  }
}

/** Connects only to these addresses, and follows no redirect. */
export async function fetchAnswer(
  {
    host,
    port,
    addresses,
  }: { readonly host: string; readonly port: number; readonly addresses: LookupAddress[] },
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly body: string }> {
  const request = get({
    host,
    port,
    path: `/.well-known/acme-challenge/${token}`,
    agent: false,
    signal,
    // NOTE: by default, Node.js asks for all addresses.
    lookup: (_host, _options, done) => process.nextTick(done, null, addresses),
  });
  try {
    // NOTE: the event has this argument.
    const [response] = (await once(
      request.on('error', () => undefined),
      'response',
    )) as [IncomingMessage];
    let body = '';
    for await (const chunk of response) if ((body += String(chunk)).length > answerLengthMax) break;
    return { status: response.statusCode ?? 0, body };
  } finally {
    request.destroy();
  }
}
