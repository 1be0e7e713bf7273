import type { CertificateChanges, RoutedService } from '../../model/ingress.ts';
import { isRouted } from '../../model/routes.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import { get, type View } from '../state/view.ts';
import { ingressCertificates } from './ingress-certificates.ts';
import { hasProxy, routedIdOf, routedServiceOf } from './ingress.ts';
import { replace } from './replace.ts';

/** What an assignment has for the proxy. Both keys are missing if there is nothing to say. */
export type ForProxy = {
  readonly routed?: readonly RoutedService[];
  readonly certificates?: CertificateChanges;
};

/** The part of `TrackedAssignment` for the node's proxy. Call `note` for each event, then `changes`. */
export class TrackedIngress {
  readonly #nodeId: string;
  readonly #routed = new Map<string, RoutedService>();
  #certificateIds: ReadonlySet<string> = new Set();
  #acmeThumbprint: string | null = null;
  /** IDs of services that may have changed. */
  #touched = new Set<string>();
  #areCertificatesTouched = false;

  constructor(nodeId: string) {
    this.#nodeId = nodeId;
  }

  initial(view: View, routed: readonly RoutedService[]): ForProxy {
    for (const one of routed) this.#routed.set(one.id, one);
    return this.#forProxy(view, routed, true);
  }

  note(view: View, event: StoreEvent): void {
    const { object } = event;
    if (object.kind === 'task' || object.kind === 'service') {
      const id = object.kind === 'task' ? object.serviceId : object.id;
      if (!this.#routed.has(routedIdOf(id)) && !isRouted(get(view, 'service', id))) return;
      this.#touched.add(id);
      this.#areCertificatesTouched ||= object.kind === 'service';
    } else if (object.kind === 'node') {
      for (const one of this.#routed.values()) this.#touched.add(one.serviceId);
    } else if (object.kind === 'record' || object.kind === 'secret') this.#areCertificatesTouched = true;
  }

  /** Returns what is new, and adds the IDs of services without routes to `gone`. */
  changes(view: View, gone: string[]): ForProxy {
    const [ids, withCertificates] = [[...this.#touched].sort(), this.#areCertificatesTouched];
    this.#touched = new Set();
    this.#areCertificatesTouched = false;
    const routed = ids.flatMap((serviceId) => {
      const id = routedIdOf(serviceId);
      const service = hasProxy(view, this.#nodeId) ? get(view, 'service', serviceId) : undefined;
      const now =
        service !== undefined && isRouted(service) ? routedServiceOf(view, service) : undefined;
      if (JSON.stringify(now) === JSON.stringify(this.#routed.get(id))) return [];
      return replace(this.#routed, id, now, gone);
    });
    return this.#forProxy(view, routed, withCertificates);
  }

  #forProxy(view: View, routed: readonly RoutedService[], withCertificates: boolean): ForProxy {
    const certificates =
      withCertificates && hasProxy(view, this.#nodeId) ? this.#changedCertificates(view) : null;
    return {
      ...(routed.length === 0 ? {} : { routed }),
      ...(certificates === null ? {} : { certificates }),
    };
  }

  #changedCertificates(view: View): CertificateChanges | null {
    const { certificates: all, acmeThumbprint } = ingressCertificates(view);
    const [before, now] = [this.#certificateIds, new Set(all.map((one) => one.id))];
    const certificates = all.filter((one) => !before.has(one.id));
    const gone = [...before].filter((id) => !now.has(id));
    if (certificates.length + gone.length === 0 && acmeThumbprint === this.#acmeThumbprint) return null;
    this.#certificateIds = now;
    this.#acmeThumbprint = acmeThumbprint;
    return { certificates, gone, acmeThumbprint };
  }
}
