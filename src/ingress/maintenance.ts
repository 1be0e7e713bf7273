import { backendOf } from './backend-config.ts';
import { subnetAcl } from './config-words.ts';
import { reply } from './pages.ts';
import type { ServedRoute } from './served-routes.ts';

// During maintenance, the frontend chooses a second backend of the route. So these requests don't wait for a container,
// and don't count as errors of the route.

export function maintenanceBackendOf(route: ServedRoute): string {
  return `w${backendOf(route)}`;
}

/** For the frontend, after it has found the route. */
export function maintenanceLines(routes: readonly ServedRoute[]): string[] {
  const closed = routes.filter((one) => one.maintenance !== undefined);
  const byAllow = Map.groupBy(closed, (one) => String(one.maintenance?.allow));
  return [...byAllow.values()].flatMap((some, index) => {
    const allow = some[0]?.maintenance?.allow ?? [];
    return [
      ...some.map((one) => `acl closed_${index} var(txn.route) -m str ${backendOf(one)}`),
      ...subnetAcl(`exempt_${index}`, allow),
      `http-request set-var-fmt(txn.route) w%[var(txn.route)] ` +
        `if closed_${index}${allow.length === 0 ? '' : ` !exempt_${index}`}`,
    ];
  });
}

/** The last rule of that backend. `Retry-After` tells search engines to keep the pages that they know. */
export function maintenanceReply({ ownPages }: ServedRoute): string {
  return `http-request return ${reply('maintenance', ownPages)} hdr retry-after 300`;
}
