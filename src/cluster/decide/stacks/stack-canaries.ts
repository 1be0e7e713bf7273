import type { Diagnostic } from '../../../base/diagnostic.ts';
import { isWrittenOutside } from '../../../model/data/mount-kinds.ts';
import { canaryProblems } from '../../../model/services/canary.ts';
import type { Service } from '../../../model/project.ts';
import { routesOf } from '../../../model/ingress/routes.ts';
import { problem } from '../stack-objects.ts';
import { updateOrderOf } from '../update-config.ts';

const plainImage = { id: '', hasVolumes: false, hasHealthcheck: false };

/** Refuses a canary that could never get a share of the requests. */
export function checkCanaries(chosen: readonly (readonly [string, Service])[]): Diagnostic[] {
  return chosen.flatMap(([name, spec]) => {
    if (spec['x-canary'] === undefined) return [];
    const refusal = (message: string, hint: string, key: string | null = null): Diagnostic =>
      problem({
        code: 'CLUSTER_KEY_REFUSED',
        message: `service ${name}: ${message}`,
        hint,
        path: `services.${name}.x-canary${key === null ? '' : `.${key}`}`,
      });
    const invalid = canaryProblems(spec).map(({ message, hint, key }) => refusal(message, hint, key));
    if (invalid.length > 0) return invalid;
    if (routesOf(spec).length === 0)
      return refusal(
        'x-canary needs a route, because the proxy divides and counts the requests',
        'add x-ingress, or remove x-canary',
      );
    // Accept an explicit start-first. A database still stops first, and then gets no canary.
    if (spec.deploy?.update_config?.order === 'start-first') return [];
    const { order, reason } = updateOrderOf(
      { services: new Map() },
      { projectName: '', name, spec },
      plainImage,
      false,
    );
    const caveat = spec.volumes?.some(isWrittenOutside)
      ? '. Both copies would write to the same files, which suits uploads but destroys a database, so updates warn'
      : '';
    return order === 'start-first'
      ? []
      : refusal(
          `x-canary needs two versions side by side, but the update is stop-first: ${reason}`,
          'if two copies can run at once, set `deploy.update_config.order: start-first`; otherwise, remove x-canary' +
            caveat,
        );
  });
}
