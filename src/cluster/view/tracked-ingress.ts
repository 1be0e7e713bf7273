import { derived } from '../../base/derived.ts';
import type { CertificateChanges, RoutedService } from '../../model/ingress.ts';
import { isRouted } from '../../model/routes.ts';
import { get, type View } from '../state/view.ts';
import type { Digest } from './digest.ts';
import { ingressCertificates } from './ingress-certificates.ts';
import { hasProxy, routedFor, routedIdOf, routedServiceOf } from './ingress.ts';
import { replace } from './replace.ts';

/** What an assignment has for the proxy. Both keys are missing if there is nothing to say. */
export type ForProxy = {
  readonly routed?: readonly RoutedService[];
  readonly certificates?: CertificateChanges;
};

const textOf = derived((routed: RoutedService) => JSON.stringify(routed));

/** The part of `TrackedAssignment` for the node's proxy. */
export class TrackedIngress {
  readonly #nodeId: string;
  readonly #routed = new Map<string, RoutedService>();
  #certificateIds: ReadonlySet<string> = new Set();
  #acmeThumbprint: string | null = null;

  constructor(nodeId: string) {
    this.#nodeId = nodeId;
  }

  initial(view: View): ForProxy {
    const routed = routedFor(view, this.#nodeId);
    for (const one of routed) this.#routed.set(one.id, one);
    return this.#forProxy(view, routed, true);
  }

  /** Returns what is new, and adds the IDs of services without routes to `gone`. */
  changes(view: View, digest: Digest, gone: string[]): ForProxy {
    const known = digest.hasNodes ? [...this.#routed.values()].map((one) => one.serviceId) : [];
    const ids = [...new Set([...digest.routedServiceIds, ...known])].sort();
    const routed = ids.flatMap((serviceId) => {
      const id = routedIdOf(serviceId);
      const service = hasProxy(view, this.#nodeId) ? get(view, 'service', serviceId) : undefined;
      const now =
        service !== undefined && isRouted(service) ? routedServiceOf(view, service) : undefined;
      const before = this.#routed.get(id);
      if (now !== undefined && before !== undefined && textOf(now) === textOf(before)) return [];
      return replace(this.#routed, id, now, gone);
    });
    return this.#forProxy(view, routed, digest.hasCertificates);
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
