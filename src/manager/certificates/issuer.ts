import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import { Secret } from '../../base/secret.ts';
import {
  acmeNeeds,
  decideRetries,
  decideUnused,
  planCertificates,
} from '../../cluster/certificates/plan.ts';
import { changesCollection, putRecord, recordOf } from '../../cluster/state/records.ts';
import type { View } from '../../cluster/state/view.ts';
import { acmeAccounts, acmeHosts, type AcmeSettings, onlyKey } from '../../model/ingress/certificate.ts';
import { createKeyPair } from '../../trust/certificate.ts';
import type { Records } from '../records.ts';
import type { Controller, Due } from '../runner.ts';
import { type AcmeSession, thumbprintOf } from './acme-session.ts';
import { issueInternal } from './internal.ts';
import { orderCertificate, type OrderParts, probeAgain } from './order.ts';
import { publishedUis } from '../../model/ingress/published-ui.ts';

export type IssuerParts = Pick<OrderParts, 'records' | 'whenServed' | 'probe' | 'lego'> & {
  readonly settings: AcmeSettings;
  readonly openAcme: (accountKey: Secret, signal: AbortSignal) => Promise<AcmeSession>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
};

const ordersAtOnce = 4;
/** Signing them takes about 50 ms, in which the manager sends no heartbeats. */
const internalAtOnce = 25;
const planEveryMs = 60_000;
const probeEveryMs = 30_000;
const probesAtOnce = 20;

/** `host`: of an order. */
type Step = Due & {
  readonly host?: string;
  readonly run: (signal: AbortSignal) => Promise<number | void>;
};

/** Gets and renews the certificates of all routes, during one term of a leader. All of its state is in the store. */
export function issuer(parts: IssuerParts, term: AbortSignal): Controller<Step> {
  const order = orderer(parts, term);
  return {
    name: 'certificates',
    concerns: ({ events }) =>
      [acmeHosts, publishedUis].some((one) => changesCollection(events, one)) ||
      events.some((one) => one.object.kind === 'service'),
    due: (view) => dueSteps(view, { ...parts, order }),
    hasRoom: ({ host }, running) => {
      const names = running.flatMap((one) => (one.host === undefined ? [] : challengeName(one.host)));
      return host === undefined || (names.length < ordersAtOnce && !names.includes(challengeName(host)));
    },
    run: (step, signal) => step.run(signal),
  };
}

/** The account, the retries that users have asked for, and internal certificates come before any order. */
function dueSteps(
  view: View,
  parts: IssuerParts & { readonly order: (host: string) => Promise<void> },
): Step[] {
  const { records, settings, clock, order } = parts;
  const write = (decide: typeof decideRetries): Promise<void> =>
    records.write((now) => ({ changes: decide(now), result: undefined }));
  const first = (run: Step['run']): Step[] => [{ key: 'first', basis: String(view.revision), run }];
  const hasAccount = recordOf(view, acmeAccounts, onlyKey)?.value.directory === settings.directory;
  if (acmeNeeds(view).size > 0 && !hasAccount)
    return first(() => accountKey(records, settings).then(() => undefined));
  if (decideRetries(view).length > 0) return first(() => write(decideRetries));
  const { internal, orders, unreached, wakeMs } = planCertificates(
    view,
    settings.directory,
    clock.nowMs(),
  );
  if (internal.length > 0) return first(() => issueInternal(internal.slice(0, internalAtOnce), parts));
  const unused = (now: View): ReturnType<typeof decideUnused> => decideUnused(now, clock.nowMs());
  return [
    ...orders.map((host) => ({ key: `order ${host}`, host, run: () => order(host) })),
    ...(unreached.length === 0
      ? []
      : [
          {
            key: 'probes',
            delayMs: probeEveryMs,
            run: (signal: AbortSignal) => probeAll([...unreached], { ...parts, signal }),
          },
        ]),
    ...(unused(view).length === 0 ? [] : [{ key: 'unused', run: () => write(unused) }]),
    // Only makes the runner ask again: for the next order, and because certificates become unused as time passes.
    {
      key: 'next plan',
      atMs: Math.min(wakeMs, clock.nowMs() + planEveryMs),
      run: () => Promise.resolve(),
    },
  ];
}

async function probeAll(
  hosts: string[],
  parts: IssuerParts & { readonly signal: AbortSignal },
): Promise<number> {
  const probing = { ...parts, directory: parts.settings.directory };
  while (hosts.length > 0)
    await Promise.all(hosts.splice(0, probesAtOnce).map((host) => probeAgain(host, probing)));
  return probeEveryMs;
}

/** Out: orders the certificate of a host. Orders that overlap share a session. */
function orderer(parts: IssuerParts, signal: AbortSignal): (host: string) => Promise<void> {
  const { records, settings, openAcme } = parts;
  let shared: Promise<AcmeSession> | null = null;
  let count = 0;
  const open = async (): Promise<AcmeSession> => openAcme(await accountKey(records, settings), signal);
  const session = (): Promise<AcmeSession> => (shared ??= open());
  return async (host) => {
    count += 1;
    try {
      await orderCertificate(host, { ...parts, directory: settings.directory, session, signal });
    } finally {
      count -= 1;
      if (count === 0) {
        shared?.then((one) => one.close()).catch(() => undefined);
        shared = null;
      }
    }
  };
}

/** `example.com` and `*.example.com` are proved by the same DNS record, so their orders must not overlap. */
function challengeName(host: string): string {
  return host.replace(/^\*\./, '');
}

/** The cluster has one key for all directories. The first call creates it, and any call stores the directory. */
async function accountKey(
  records: Pick<Records, 'read' | 'write'>,
  { directory }: AcmeSettings,
): Promise<Secret> {
  const known = recordOf(records.read(), acmeAccounts, onlyKey)?.value;
  if (known?.directory === directory) return new Secret(known.privateKey);
  const { publicKey, privateKey } = createKeyPair();
  return records.write((view) => {
    const created = { privateKey: privateKey.reveal(), thumbprint: thumbprintOf(publicKey) };
    const account = { ...(recordOf(view, acmeAccounts, onlyKey)?.value ?? created), directory };
    return {
      changes: [putRecord(acmeAccounts, onlyKey, account)],
      result: new Secret(account.privateKey),
    };
  });
}
