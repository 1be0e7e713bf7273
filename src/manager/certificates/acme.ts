import acme from 'acme-client';
import type { Clock } from '../../base/clock.ts';
import { isRecord } from '../../base/record.ts';
import type { AcmeSettings } from '../../model/ingress/certificate.ts';
import { readSavedIfThere } from '../../os/files.ts';
import { httpsAgent } from '../../os/outbound/outbound.ts';
import {
  type AcmeOptions,
  type AcmeSession,
  oneLine,
  OrderFailure,
  retryAfterMsMax,
} from './acme-session.ts';

const requestMsMax = 30_000;
const responseBytesMax = 1024 * 1024;
/** The waits between looks at an order or an authorization: about two minutes in all. */
const pollsMs = [250, 500, 1000, 2000, 2000, ...Array<number>(22).fill(5000)];

// NOTE: all clients of the library share one HTTP client. Its interceptors repeat refused requests, sleep for as long
// as Retry-After says, and lose the cause of a failed connection. The library also drops the type of an error.
const { defaults, interceptors } = acme.axios;
Object.assign(defaults, { timeout: requestMsMax, maxContentLength: responseBytesMax });
interceptors.request.clear();
interceptors.response.clear();
interceptors.response.use((response) => {
  const isRepeated = isRecord(response.data) && String(response.data['type']).endsWith(':badNonce');
  if (response.status < 400 || isRepeated) return response;
  throw new Refusal(response.status, response.data, String(response.headers['retry-after'] ?? ''));
});

class Refusal extends Error {
  readonly status: number;
  readonly body: unknown;
  readonly retryAfter: string;

  constructor(status: number, body: unknown, retryAfter: string) {
    super(`HTTP status ${status}`);
    this.status = status;
    this.body = body;
    this.retryAfter = retryAfter;
  }
}

/** Registers the account, or finds it. This is the only file that knows the library. Errors: OrderFailure. */
export async function openAcme(options: AcmeOptions, clock: Clock): Promise<Omit<AcmeSession, 'close'>> {
  const { settings, accountKey, proxy } = options;
  const translated = <T>(call: () => Promise<T>): Promise<T> =>
    call().catch((error: unknown) => {
      throw failureOf(error, clock.nowMs());
    });
  const client = new acme.Client({ directoryUrl: settings.directory, accountKey: accountKey.reveal() });
  await translated(async () => {
    // NOTE: with `proxy: false`, it would ignore the agent's proxy, too.
    Object.assign(defaults, {
      httpsAgent: httpsAgent(proxy, await rootsOf(settings)),
      proxy: proxy === null ? false : undefined,
    });
    const account = { termsOfServiceAgreed: true };
    // NOTE: the client would go on to update an existing account, and a CA may refuse an update that is empty.
    if (settings.email === null)
      await (Reflect.get(client, 'api') as Pick<acme.Client, 'createAccount'>).createAccount(account);
    else await client.createAccount({ ...account, contact: [`mailto:${settings.email}`] });
  });
  return {
    begin: (host) =>
      translated(
        async () => (await client.createOrder({ identifiers: [{ type: 'dns', value: host }] })).url,
      ),
    finish: (order) => translated(() => finish(client, order, clock)),
  };
}

async function rootsOf({ rootFile }: AcmeSettings): Promise<{ readonly ca?: string }> {
  if (rootFile === null) return {};
  const ca = await readSavedIfThere(rootFile);
  if (ca?.includes('-----BEGIN CERTIFICATE-----') === true) return { ca };
  throw new Error(`acme.rootFile: ${rootFile} ${ca === null ? 'does not exist' : 'has no certificate'}`);
}

/** Takes an order from whichever state it is in to its certificate. */
async function finish(
  client: acme.Client,
  { url, host, privateKey }: Parameters<AcmeSession['finish']>[0],
  clock: Clock,
): Promise<string> {
  for (const waitMs of pollsMs) {
    // NOTE: the library only reads the URL.
    const order = await client.getOrder({ url } as acme.Order);
    if (order.status === 'valid') return client.getCertificate(order);
    if (order.status === 'ready') {
      const [, request] = await acme.crypto.createCsr({ altNames: [host] }, privateKey.reveal());
      await client.finalizeOrder(order, request);
    } else if (order.status !== 'processing') await validate(client, order);
    await clock.sleep(waitMs);
  }
  throw new OrderFailure({
    kind: 'timeout',
    detail: 'the order is still being processed',
    notBeforeMs: null,
  });
}

/** Has the CA fetch the answers that the proxies give. Errors: OrderFailure if the order can't succeed any more. */
async function validate(client: acme.Client, order: acme.Order): Promise<void> {
  const isInvalid = order.status === 'invalid';
  const authorizations = await client.getAuthorizations(order).catch((error: unknown) => {
    if (isInvalid) return [];
    throw error;
  });
  for (const { status, challenges } of authorizations) {
    const challenge = challenges.find((one) => one.type === 'http-01');
    if (status !== 'pending' && status !== 'valid')
      throw finalFailure(
        challenge?.error ?? order.error ?? { detail: `its authorization is ${status}` },
      );
    if (status === 'valid' || isInvalid) continue;
    if (challenge === undefined) throw finalFailure({ detail: 'it offers no HTTP-01 challenge' });
    if (challenge.status === 'pending') await client.completeChallenge(challenge);
  }
  if (isInvalid) throw finalFailure(order.error ?? { detail: 'the order has expired' });
}

/** Source: RFC 8555, 7.1.6. */
function finalFailure(document: unknown): OrderFailure {
  return new OrderFailure({ ...problemOf(document, null).problem, isFinal: true });
}

function failureOf(error: unknown, nowMs: number): OrderFailure {
  if (error instanceof OrderFailure) return error;
  if (!(error instanceof Refusal)) {
    const detail =
      error instanceof Error ? error.message || String(Reflect.get(error, 'code')) : String(error);
    return new OrderFailure({ kind: 'unreachable', detail: oneLine(detail), notBeforeMs: null });
  }
  const { status, body, retryAfter, message } = error;
  const atMs = /^\d+$/.test(retryAfter) ? nowMs + Number(retryAfter) * 1000 : Date.parse(retryAfter);
  const type = status === 429 ? 'rateLimited' : status >= 500 ? 'serverInternal' : 'malformed';
  return problemOf(
    { type, detail: message, ...(isRecord(body) ? body : {}) },
    atMs > nowMs ? Math.min(atMs, nowMs + retryAfterMsMax) : null,
  );
}

/** In: a problem document (RFC 8555, 6.7). */
function problemOf(document: unknown, notBeforeMs: number | null): OrderFailure {
  const { type = 'malformed', detail = '' } = isRecord(document) ? document : {};
  const kind = oneLine(String(type).split(':').at(-1) ?? '');
  return new OrderFailure({ kind, detail: oneLine(String(detail)), notBeforeMs });
}
