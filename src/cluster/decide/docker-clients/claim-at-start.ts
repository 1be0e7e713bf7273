import type { ServiceObject } from '../../../model/objects.ts';
import { isStandalone } from '../../../model/standalone.ts';
import type { TaskAttachment, TaskObject, TaskPort } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, type View } from '../../state/view.ts';
import { addressText, openBook } from '../address-book.ts';
import { allocatePorts, hasLostPort } from '../allocate-ports.ts';
import { takeAddresses } from '../allocate.ts';
import { isAlive } from '../../state/node-use.ts';
import { PortBook } from '../port-book.ts';
import { isReachable } from '../spans.ts';
import { reportedError } from '../../../base/reported-error.ts';

/**
 * A standalone container can be created while the one that it replaces still has its ports and fixed addresses. Out:
 * the task with those that it lacks. `takenPorts`: other programs have them, so others are chosen if possible.
 * Errors: CLUSTER_PORT_IN_USE, CLUSTER_ADDRESS_IN_USE.
 */
export function withClaims(
  view: View,
  { service, task }: { readonly service: ServiceObject; readonly task: TaskObject },
  takenPorts: readonly number[] = [],
): TaskObject {
  if (!isStandalone(task.projectName) || !task.isAllocated || isAlive(task)) return task;
  const lacksPorts =
    task.ports.length === 0 || task.ports.some((one) => takenPorts.includes(one.hostPort));
  const ports = lacksPorts ? claimPorts(view, { service, task, takenPorts }) : task.ports;
  return {
    ...task,
    ports,
    attachments: task.attachments.map((one) => claimAddresses(view, service, task, one)),
  };
}

/**
 * Refuses to start a container whose port another one has taken, because it would start as soon as that one stops.
 * Errors: CLUSTER_PORT_IN_USE.
 */
export function refuseLostPorts(view: View, changes: readonly Change[]): void {
  const book = new PortBook(view);
  for (const change of changes) {
    const task = change.kind === 'put' && change.object.kind === 'task' ? change.object : null;
    const service = get(view, 'service', task?.serviceId ?? '');
    if (task?.desired !== 'prepared' || service === undefined || !hasLostPort(book, task)) continue;
    const ports = allocatePorts(book, { service, task, isSpanning: isReachable(view, service) });
    if (ports !== null && 'code' in ports) throw reportedError(ports);
  }
}

function claimPorts(
  view: View,
  of: Omit<Parameters<typeof allocatePorts>[1], 'isSpanning'>,
): readonly TaskPort[] {
  const ports = allocatePorts(new PortBook(view), { ...of, isSpanning: isReachable(view, of.service) });
  if (ports !== null && !('code' in ports)) return ports;
  const message = `${of.task.containerName}: its ports belong to a container that is being removed`;
  throw reportedError(ports ?? { code: 'CLUSTER_PORT_IN_USE', message, hint: 'try again in a moment' });
}

function claimAddresses(
  view: View,
  { spec, refs }: ServiceObject,
  task: TaskObject,
  attachment: TaskAttachment,
): TaskAttachment {
  const { networkId, ip, ip6 } = attachment;
  const network = get(view, 'network', networkId);
  const use =
    spec.networks?.[Object.keys(refs.networks).find((key) => refs.networks[key] === networkId) ?? ''];
  const wanted = {
    ip: addressText(use?.ipv4_address ?? null) ?? ip,
    ip6: addressText(use?.ipv6_address ?? null) ?? ip6,
  };
  if (network === undefined || (wanted.ip === ip && wanted.ip6 === ip6)) return attachment;
  const book = openBook(view, network);
  book.used.delete(ip);
  book.used6.delete(ip6 ?? '');
  const given = takeAddresses({ view, book, task, requested: { ...use, ipv4_address: wanted.ip } });
  if ('code' in given) throw reportedError(given);
  return { ...attachment, ...given };
}
