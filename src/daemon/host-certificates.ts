import type { NodeParts } from '../actions/context.ts';
import { proxyFor } from '../engine/image/proxy-rules.ts';
import type { IssuerParts } from '../manager/certificates/issuer.ts';
import { whenCertificatesAreNeeded } from '../manager/certificates/when-needed.ts';
import type { AcmeSettings } from '../model/certificate.ts';

const servedMsMax = 10_000;

/** On the leader, gets and renews the certificates of routes. Its code is loaded for the first one. Out: ends it. */
export function keepHostCertificates(parts: NodeParts, settings: AcmeSettings): () => void {
  const { manager, nodeId, clock, random, log } = parts;
  if (manager === null) return () => undefined;
  const { store, records } = manager;
  const openAcme: IssuerParts['openAcme'] = async (accountKey, signal) => {
    const { startAcme } = await import('../manager/certificates/acme-process.ts');
    const proxy = proxyFor(new URL(settings.directory), parts.proxies)?.url ?? null;
    return startAcme({ settings, accountKey, proxy }, signal);
  };
  const whenServed = async (): Promise<void> => {
    const ingress = await parts.ingress();
    await Promise.race([
      Promise.all([ingress.whenApplied(), manager.whenAppliedElsewhere(nodeId)]),
      new Promise<void>((resolve) => clock.after(servedMsMax, resolve, true)),
    ]);
  };
  return whenCertificatesAreNeeded(store, (signal) => {
    const issuerParts = { store, records, settings, openAcme, whenServed, clock, random, log };
    import('../manager/certificates/issuer.ts')
      .then(({ Issuer }) => new Issuer(issuerParts, signal).run())
      .catch((error: unknown) => log.error('certificate.not-kept', { error: String(error) }));
  });
}
