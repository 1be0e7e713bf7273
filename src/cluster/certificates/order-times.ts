import {
  type AcmeHost,
  type IssuedCertificate,
  letsEncrypt,
  type OrderProblem,
} from '../../model/ingress/certificate.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** The wait after the first failure in a row, the second one, and so on. */
const backOffMs = [1, 5, 15, 60, 180, 360, 720, 1440].map((minutes) => minutes * minuteMs);
/** Such a failure is not about the host, and counts towards no limit. */
const unreachableMsMax = hourMs;
/** A name that does not lead here is still ordered now and then: the CA may see other DNS records than the leader. */
const unreachedMsMin = hourMs;

type Limit = { readonly count: number; readonly withinMs: number };

/**
 * Source: letsencrypt.org/docs/rate-limits. A host may fail five validations in an hour; an order of the hour before
 * can be one of them. Limits for a whole domain also count other users, so only the CA's Retry-After knows them.
 */
const hostOrders: Limit = { count: 4, withinMs: hourMs };
/** Retries leave one order for `flotilla domain renew`. */
const hostRetries: Limit = { ...hostOrders, count: hostOrders.count - 1 };
const hostCertificates: Limit = { count: 5, withinMs: 7 * dayMs };
const accountOrders: Limit = { count: 300, withinMs: 3 * hourMs };

/** What a host's next order depends on, apart from its own record. */
export type OrderContext = {
  readonly directory: string;
  /** The `ordersMs` of all hosts, oldest first. */
  readonly accountOrdersMs: readonly number[];
};

/** The record of a host, without what it has from another directory. */
export function hostAt(known: AcmeHost | undefined, directory: string): AcmeHost {
  if (known?.directory === directory) return known;
  const blank = { issued: null, issuedBy: null, ordersMs: [], issuedMs: [], unusedSinceMs: null };
  return { ...blank, ...known, directory, order: null, failure: null, isRequested: false };
}

/** When to begin an order for a host, or to continue the stored one. 0: at once. */
export function nextOrderMs(
  known: AcmeHost | undefined,
  { directory, accountOrdersMs }: OrderContext,
): number {
  const host = hostAt(known, directory);
  const isNew = host.order === null;
  const limitedMs =
    isNew && directory === letsEncrypt
      ? Math.max(
          freeMs(host.ordersMs, host.isRequested ? hostOrders : hostRetries),
          freeMs(host.issuedMs, hostCertificates),
          freeMs(accountOrdersMs, accountOrders),
        )
      : 0;
  return Math.max(host.isRequested ? 0 : wantedMs(host), host.failure?.notBeforeMs ?? 0, limitedMs);
}

function wantedMs({ issued, issuedBy, directory, order, failure }: AcmeHost): number {
  if (failure === null) return order === null && issuedBy === directory ? (issued?.renewMs ?? 0) : 0;
  const waitMs = backOffMs[Math.min(failure.count, backOffMs.length) - 1] ?? 0;
  if (failure.isUnreached === true) return failure.atMs + Math.max(waitMs, unreachedMsMin);
  return (
    failure.atMs +
    (['unreachable', 'legoMissing'].includes(failure.kind) ? Math.min(waitMs, unreachableMsMax) : waitMs)
  );
}

/** When one more fits into a limit. */
function freeMs(timesMs: readonly number[], { count, withinMs }: Limit): number {
  const oldestMs = timesMs.at(-count);
  return oldestMs === undefined ? 0 : oldestMs + withinMs;
}

/** Stored before the CA is asked, so that an order counts even if its leader is lost. */
export function withNewOrder(host: AcmeHost, nowMs: number): AcmeHost {
  return { ...host, ordersMs: counted(host, host.ordersMs, accountOrders, nowMs) };
}

export function withIssued(host: AcmeHost, issued: IssuedCertificate, nowMs: number): AcmeHost {
  const issuedMs = counted(host, host.issuedMs, hostCertificates, nowMs);
  return {
    ...host,
    issued,
    issuedBy: host.directory,
    issuedMs,
    order: null,
    failure: null,
    isRequested: false,
  };
}

export function withFailure(
  host: AcmeHost,
  { isFinal = false, ...problem }: OrderProblem,
  nowMs: number,
): AcmeHost {
  const canContinue = !isFinal && isTemporary(problem);
  const failure = { ...problem, atMs: nowMs, count: (host.failure?.count ?? 0) + 1 };
  return { ...host, failure, order: canContinue ? host.order : null, isRequested: false };
}

/** Whether a failure says nothing about the host. */
export function isTemporary({ kind }: OrderProblem): boolean {
  return ['unreachable', 'timeout', 'interrupted', 'rateLimited', 'serverInternal'].includes(kind);
}

function counted(
  { directory }: AcmeHost,
  timesMs: readonly number[],
  limit: Limit,
  nowMs: number,
): number[] {
  const recent = timesMs.filter((ms) => ms > nowMs - limit.withinMs);
  return directory === letsEncrypt ? [...recent, nowMs] : recent;
}

/**
 * When a third of the lifetime is left, or half of one below ten days, as Let's Encrypt recommends. It counts from
 * `nowMs`, so that a backdated certificate is not due at once.
 */
export function renewalMs(untilMs: number, nowMs: number): number {
  const lifetimeMs = untilMs - nowMs;
  return Math.round(nowMs + lifetimeMs * (lifetimeMs < 10 * dayMs ? 1 / 2 : 2 / 3));
}

/** Whether the directory is known to refuse a host, so that it is not even asked. Source: RFC 2606, 6761, 8375. */
export function isRefusedBy(directory: string, host: string): boolean {
  const reserved =
    /(^|\.)(test|example|invalid|local|internal|lan|home|corp|arpa|example\.(com|net|org))$/;
  return (
    /^https:\/\/[^/]+\.letsencrypt\.org\//.test(directory) &&
    (!host.includes('.') || reserved.test(host))
  );
}
