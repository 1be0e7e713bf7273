import type { Diagnostic } from '../../../base/diagnostic.ts';
import { type Guest, guestOf, projectLabel } from '../../../model/services/compose-labels.ts';
import type { NetworkObject, ServiceObject, VolumeObject } from '../../../model/objects.ts';
import { isStandalone } from '../../../model/standalone.ts';
import type { Change } from '../../../model/transaction.ts';
import { allOf, guestsOfProject, tasksOfService, type View } from '../../state/view.ts';
import { patch } from '../draft.ts';
import { isLeaving, isLost } from '../facts.ts';

/**
 * Containers, networks and volumes that other tools have made for an application: see
 * model/services/compose-labels.ts.
 */

export type GuestService = Guest & { readonly service: ServiceObject };

export function guestsOf(view: View, projectName: string): GuestService[] {
  if (isStandalone(projectName)) return [];
  return guestsOfProject(view, projectName).flatMap((service) => {
    const guest = guestOf(service);
    return guest === null ? [] : { ...guest, service };
  });
}

/** Until they are gone, they have their names, ports, addresses and volumes. */
export function hasLeavingGuests(view: View, projectName: string): boolean {
  return guestsOf(view, projectName).some(({ service }) =>
    tasksOfService(view, service.id).some((task) => isLeaving(task) && !isLost(view, task)),
  );
}

type Removal = Pick<ServiceObject, 'stopGraceMs' | 'removeVolumes'>;

export function removeGuests(view: View, guests: readonly GuestService[], how: Removal): Change[] {
  const removal = {
    desired: 'removed',
    stopGraceMs: how.stopGraceMs,
    removeVolumes: how.removeVolumes,
  } as const;
  return guests.flatMap(({ service }) => [
    patch<'service'>(service, removal),
    ...tasksOfService(view, service.id).map((task) => patch<'task'>(task, removal)),
  ]);
}

/** Makes the networks and volumes with its label part of the application. */
export function adoptLabelled(view: View, projectName: string): Change[] {
  const isLabelled = (one: NetworkObject | VolumeObject): boolean =>
    one.projectName === null && one.desired === 'present' && one.labels[projectLabel] === projectName;
  const keyOf = ({ kind, labels, key }: NetworkObject | VolumeObject): string =>
    labels[`com.docker.compose.${kind}`] ?? key;
  return [
    ...allOf(view, 'network')
      .filter(isLabelled)
      .map((one) => patch<'network'>(one, { projectName, key: keyOf(one) })),
    ...allOf(view, 'volume')
      .filter(isLabelled)
      .map((one) => patch<'volume'>(one, { projectName, key: keyOf(one) })),
  ];
}

export function replacedWarning(guests: readonly GuestService[]): Diagnostic[] {
  if (guests.length === 0) return [];
  const names = guests.map((one) => one.service.name).sort();
  return [
    {
      severity: 'warning',
      code: 'CLUSTER_GUESTS_REPLACED',
      message: `replacing containers that another tool has created: ${names.join(', ')}`,
      hint: 'named volumes are used again; anonymous ones are kept, but not mounted',
      line: 0,
      column: 0,
    },
  ];
}
