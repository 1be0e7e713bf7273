import type { NodeParts } from '../actions/context.ts';
import { findProgram } from '../os/machine.ts';
import { proxyFor } from '../os/outbound/proxy-rules.ts';
import type { IssuerParts } from '../manager/certificates/issuer.ts';
import { certificateDuty } from '../manager/certificates/duty.ts';
import { acmeAccounts, type AcmeSettings, onlyKey } from '../model/ingress/certificate.ts';

const servedMsMax = 10_000;

/** On the leader, gets and renews the certificates of routes. Its code is loaded for the first one. Out: ends it. */
export function keepHostCertificates(parts: NodeParts, settings: AcmeSettings): () => void {
  const { manager, nodeId, clock, random, log } = parts;
  if (manager === null) return () => undefined;
  const { records } = manager;
  const proxy = proxyFor(new URL(settings.directory), parts.proxies)?.url ?? null;
  const openAcme: IssuerParts['openAcme'] = async (accountKey, signal) => {
    const { startAcme } = await import('../manager/certificates/acme-process.ts');
    return startAcme({ settings, accountKey, proxy }, signal);
  };
  const lego: IssuerParts['lego'] = async () => {
    const program = findProgram(['lego']);
    if (program === null) return null;
    const { orderWithLego } = await import('../manager/certificates/lego.ts');
    const dir = `${parts.daemon.runDir}/lego`;
    return (order) => orderWithLego(order, { program, dir, settings, proxies: parts.proxies, clock });
  };
  const whenServed = async (): Promise<void> => {
    const ingress = await parts.ingress();
    await Promise.race([
      Promise.all([ingress.whenApplied(), manager.whenAppliedElsewhere(nodeId)]),
      new Promise<void>((resolve) => clock.after(servedMsMax, resolve, true)),
    ]);
  };
  const probe: IssuerParts['probe'] = async (host) => {
    const { probeHost } = await import('../manager/certificates/probe.ts');
    const thumbprint = parts.queries.record(acmeAccounts, onlyKey)?.value.thumbprint ?? '';
    return probeHost(host, { thumbprint, clock, hasProxy: proxy !== null });
  };
  return manager.runDuties([
    certificateDuty({ records, settings, openAcme, whenServed, probe, lego, clock, random, log }),
  ]);
}
