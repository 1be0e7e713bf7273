import { isContainerId, volumesSourcesOf } from '../../model/services/borrowed.ts';
import type { Service } from '../../model/project.ts';
import { networkKindOf } from '../../model/services/service-kinds.ts';
import { taskOfContainer, type View } from '../state/view.ts';
import { isLeaving } from './facts.ts';

export const namespaceKeys = ['network_mode', 'ipc', 'pid'] as const;

/**
 * The services whose namespaces or volumes a service's containers use. `mustRun`: the other container must be running,
 * because a namespace without a process can't be joined.
 */
export function namespaceServices(
  spec: Service,
): { readonly serviceName: string; readonly mustRun: boolean }[] {
  const found: { serviceName: string; mustRun: boolean }[] = [];
  for (const key of namespaceKeys) {
    const mode = spec[key];
    if (mode?.startsWith('service:') === true)
      found.push({ serviceName: mode.slice('service:'.length), mustRun: key !== 'network_mode' });
  }
  for (const { kind, name } of volumesSourcesOf(spec))
    if (kind === 'service') found.push({ serviceName: name, mustRun: false });
  return found;
}

/** Whether the choice is `container:` with the ID of a container that is gone. */
export function isGoneForGood(view: View, choice: string = ''): boolean {
  const [kind, id = ''] = choice.split(':');
  if (kind !== 'container' || !isContainerId(id)) return false;
  const owner = taskOfContainer(view, id);
  return owner === null || isLeaving(owner);
}

/** The keys of a service's networks in the order of their interfaces: by priority, then by name. */
export function networkKeysOf(spec: Service): string[] {
  if (networkKindOf(spec) !== 'own') return [];
  const networks = spec.networks ?? { default: null };
  return Object.keys(networks).sort(
    (a, b) => (networks[b]?.priority ?? 0) - (networks[a]?.priority ?? 0) || (a < b ? -1 : 1),
  );
}
