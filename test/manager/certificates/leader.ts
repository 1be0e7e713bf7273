import { createPublicKey } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import type { Clock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { AcmeSession } from '../../../src/manager/certificates/acme-session.ts';
import { OrderFailure } from '../../../src/manager/certificates/acme-session.ts';
import { certificateDuty } from '../../../src/manager/certificates/duty.ts';
import { issuer } from '../../../src/manager/certificates/issuer.ts';
import type { Lego } from '../../../src/manager/certificates/lego.ts';
import type { Miss } from '../../../src/manager/certificates/probe.ts';
import { certificateStatuses } from '../../../src/manager/certificates/status.ts';
import { createManager } from '../../../src/manager/manager.ts';
import type { OrderProblem } from '../../../src/model/ingress/certificate.ts';
import { createKeyPair, extension, nameOf, commonName, signed } from '../../../src/trust/certificate.ts';
import { element, sequence } from '../../../src/trust/der.ts';
import { deployment, service } from '../../cluster/world.ts';
import { dayMs } from '../../fakes/host-certificates.ts';
import { ManualClock } from '../../fakes/manual-clock.ts';
import { memoryStore } from '../../fakes/memory-store.ts';
import { seededRandom } from '../../fakes/seeded-random.ts';

/** A CA that issues one certificate for each order. `at` is called before and after each step, and may never return. */
class FakeCa implements AcmeSession {
  readonly orders: { host: string; chain: string | null }[] = [];
  closed = 0;
  problem: OrderProblem | null = null;
  /** What the leader finds at the name of any host. */
  miss: Miss | null = null;
  hasLego = true;
  /** Those of the last order by lego. */
  variables: object | null = null;
  at: (step: string) => Promise<void> = async () => undefined;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get issued(): string[] {
    return this.orders.flatMap((one) => one.chain ?? []);
  }

  readonly close = (): void => void (this.closed += 1);

  readonly begin: AcmeSession['begin'] = async (host) => {
    await this.at('before the order');
    const url = String(this.orders.push({ host, chain: null }) - 1);
    await this.at('after the order');
    return url;
  };

  readonly lego: Lego = async ({ host, variables }) => {
    this.variables = variables;
    const { privateKey } = createKeyPair();
    const chain = await this.finish({ url: await this.begin(host), host, privateKey });
    return { chain, privateKey: privateKey.reveal() };
  };

  readonly finish: AcmeSession['finish'] = async ({ url, host, privateKey }) => {
    await this.at('before the validation');
    if (this.problem !== null) throw new OrderFailure(this.problem);
    const [ca, nowMs, name] = [createKeyPair(), this.#clock.nowMs(), nameOf([[commonName, 'fake']])];
    const chain = (this.orders[Number(url)].chain ??= signed({
      issuer: name,
      subject: name,
      caKey: ca.publicKey,
      signingKey: ca.privateKey,
      publicKey: String(createPublicKey(privateKey.reveal()).export({ type: 'spki', format: 'pem' })),
      validity: { fromMs: nowMs, untilMs: nowMs + 90 * dayMs },
      extensions: [extension('2.5.29.17', false, sequence(element(0x82, Buffer.from(host))))],
      random: seededRandom(Number(url)),
    }));
    await this.at('after the certificate');
    return chain;
  };
}

/** A manager with a store in memory, its issuer, and a clock that the test moves. */
export function leader(directory = 'https://ca.test/directory') {
  const manual = new ManualClock();
  void manual.advance(20_000 * dayMs);
  const sleep: Clock['sleep'] = (ms, signal) =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      signal?.addEventListener('abort', () => reject(signal.reason));
      if (ms === 0) resolve();
      else manual.after(ms, resolve);
    });
  const clock: Clock = {
    nowMs: manual.nowMs,
    monotonicMs: manual.monotonicMs,
    after: manual.after,
    sleep,
  };
  const store = memoryStore({ nowMs: clock.nowMs });
  const shared = { store, clock, random: seededRandom(1), log: silentLog };
  const manager = createManager({ ...shared, addressPools: [] });
  const ca = new FakeCa(clock);
  const parts = { ...shared, records: manager.records };
  const settings = { directory, email: null, rootFile: null };
  const issuerParts = {
    ...parts,
    settings,
    openAcme: async () => ca,
    whenServed: async () => undefined,
    probe: async () => ca.miss,
    lego: async () => (ca.hasLego ? ca.lego : null),
  };
  // Loading on demand would take real time.
  const load = async ({ signal }) => [issuer(issuerParts, signal)];
  onTestFinished(manager.runDuties([{ ...certificateDuty(issuerParts), load }]));
  /** Nothing here waits for anything but the event loop and the clock. */
  const advance = async (ms = 0): Promise<void> => {
    await manual.advance(ms);
    for (let turn = 0; turn < 100; turn += 1) await setImmediate();
  };
  return {
    ...parts,
    manager,
    ca,
    advance,
    status: (host: string) => certificateStatuses(store.view(), clock.nowMs()).get(host),
    route: async (...routes: object[]) => {
      await manager.control.deploy(routed(routes));
      await advance();
    },
  };
}

/** An application with these routes, and the secret `site`. */
export function routed(routes: readonly object[], site?: string) {
  const web = { ...service(), 'x-ingress': routes.map((one) => ({ port: 80, ...one })) };
  return deployment(
    { web },
    {
      project: { secrets: { site: { file: '/srv/shop/site.pem' } } },
      secretData: site === undefined ? {} : { site: Buffer.from(site).toString('base64') },
    },
  );
}
