import type { Attachment } from '../../model/node-network.ts';
import type { NetworkObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import { isOfStack } from '../../model/services/service-kinds.ts';
import type { TaskAttachment, TaskObject } from '../../model/task-object.ts';
import { scopedName } from '../../model/services/names.ts';

export type NameContext = {
  readonly networks: ReadonlyMap<string, NetworkObject>;
  /** Of the task's service: see `virtualNamesOf`. */
  readonly virtualNames: ReadonlyMap<string, ReadonlySet<string>>;
  /** IDs of tasks. */
  readonly inRotation: ReadonlySet<string>;
};

/**
 * The names of a stack's service in Swarm: `shop_db`, and `tasks.shop_db` for its containers. Services of `compose up`
 * don't get them, because their files often give such a name to something else.
 */
export function stackNamesOf(
  { projectName, serviceName }: Pick<TaskObject, 'projectName' | 'serviceName'>,
  spec: Service | null | undefined,
): string[] {
  const name = scopedName(projectName, serviceName);
  if (spec == null || !isOfStack(spec)) return [];
  // A program that listens on its own name needs the address of its container.
  return [spec.hostname, spec.container_name].includes(name)
    ? [`tasks.${name}`]
    : [name, `tasks.${name}`];
}

/** In Swarm, `tasks.ALIAS` also has the containers of a stack's service. In: a container's names on one network. */
export function aliasTaskNames(spec: Service | null | undefined, names: readonly string[]): string[] {
  if (spec == null || !isOfStack(spec)) return [];
  const aliases = Object.values(spec.networks ?? {}).flatMap((one) => one?.aliases ?? []);
  return names.filter((one) => aliases.includes(one)).map((one) => `tasks.${one}`);
}

/** The addresses and names of a container on one network. */
export function lowerNames(
  task: Pick<TaskObject, 'id' | 'serviceName' | 'containerName' | 'containerId'>,
  { networkId, ip, ip6, aliases }: Omit<TaskAttachment, 'mac'>,
  { networks, virtualNames, inRotation }: NameContext,
): Pick<Attachment, 'networkId' | 'ip' | 'ip6' | 'names' | 'isInRotation' | 'reverseName'> {
  const names = new Set([
    task.serviceName,
    `tasks.${task.serviceName}`,
    task.containerName,
    task.containerId.slice(0, 12),
    ...aliases,
  ]);
  const ofService = virtualNames.get(networkId);
  return {
    networkId,
    ip,
    ip6,
    names: [...names].filter((name) => ofService?.has(name) !== true).sort(),
    isInRotation: inRotation.has(task.id),
    reverseName: `${task.containerName}.${networks.get(networkId)?.name ?? 'local'}`,
  };
}
