import { AppError } from '../../base/app-error.ts';
import { refusalOf } from '../../base/refusal.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { NetworkObject, VolumeObject } from '../../model/objects.ts';
import type { Network } from '../../model/project.ts';
import { defaultNetwork, isStandalone } from '../../model/standalone.ts';
import { checkSupport, supportDiagnostics } from '../../model/support/check.ts';
import { awaitsRestore } from '../../model/data/data-hold.ts';
import type { Change } from '../../model/transaction.ts';
import { allOf, tasksOnNetwork, type View } from '../state/view.ts';
import { allocateSubnet } from './allocate.ts';
import { decideDisconnect } from './connect.ts';
import { Draft, patch, put, remove, unstored, type IdGenerator } from './draft.ts';
import { isAtRest, isLeaving } from './facts.ts';
import { volumeNamed } from './node-bindings.ts';
import { isAttached } from './reap.ts';
import { stableText } from './stable-text.ts';
import { checkMtu, checkPools } from './stack-checks.ts';
import { networkObject, problem, reservedNetworkNames } from './stack-objects.ts';
import { servicesUsing, userNames } from './users.ts';
import type { ResourceOwner } from '../../model/services/resource-owner.ts';
import type { Ownership } from '../../model/access/ownership.ts';
import { inUseHint } from './members/member-volumes.ts';

/**
 * Networks and volumes that people create by hand. Unless they are given an owner, they belong to no
 * application, and only a command removes them.
 */

const namePattern = /^[a-zA-Z0-9][a-zA-Z0-9_. -]{0,254}(?<! )$/;

export type Created<Made> = { readonly changes: readonly Change[]; readonly object: Made };

export type WantedNetwork = {
  readonly name: string;
  readonly network: Network;
  readonly owner?: ResourceOwner | undefined;
} & Ownership;

/** Returns the network with its subnet, or all errors. */
export function decideNetworkCreate(
  view: View,
  wanted: WantedNetwork,
  idGenerator: IdGenerator,
): Created<NetworkObject> {
  const { name, network } = wanted;
  const others = allOf(view, 'network').filter((one) => one.desired === 'present');
  const project = { name: '', services: {}, networks: { [name]: network } };
  const problems = [
    ...checkName(name, others),
    ...supportDiagnostics(checkSupport(project, { target: 'laptop' })),
    ...checkMtu(name, network),
    ...checkPools(network, { key: name, name, others }),
  ].filter((one) => one.severity === 'error');
  if (problems.length > 0) throw refusalOf(problems);
  return makeNetwork(view, wanted, idGenerator);
}

export function decideDefaultNetwork(view: View, idGenerator: IdGenerator): readonly Change[] {
  const isThere = allOf(view, 'network').some(
    (one) => one.name === defaultNetwork && one.desired === 'present',
  );
  if (isThere) return [];
  return makeNetwork(view, { name: defaultNetwork, network: { ipam: {} } }, idGenerator).changes;
}

function makeNetwork(
  view: View,
  { name, network, owner, ownerName }: WantedNetwork,
  idGenerator: IdGenerator,
): Created<NetworkObject> {
  const id = idGenerator.id();
  const defined = networkObject({
    projectName: null,
    key: name,
    ...owner,
    name,
    definition: network,
    id,
  });
  const wanted = ownerName === undefined ? defined : { ...defined, ownerName };
  const [change] = allocateSubnet(view, wanted);
  const made = change?.kind === 'put' && change.object.kind === 'network' ? change.object : wanted;
  if (made.error !== null) {
    const { message, hint, fact } = made.error;
    throw new AppError({ code: 'CLUSTER_POOL_EXHAUSTED', message, hint: hint ?? undefined, fact });
  }
  return { changes: [put(made)], object: made };
}

function checkName(
  name: string,
  others: readonly NetworkObject[],
): readonly ReturnType<typeof problem>[] {
  const path = `networks.${name}`;
  if (reservedNetworkNames.has(name))
    return [
      problem({
        code: 'CLUSTER_NAME_IN_USE',
        message: `the network name ${name} is reserved`,
        fact: { kind: 'network-reserved', name },
        hint: 'choose another name',
        path,
      }),
    ];
  if (!namePattern.test(name))
    return [
      problem({
        code: 'CLUSTER_NAME_INVALID',
        message: `${JSON.stringify(name)} is not a valid network name`,
        hint: 'use letters, digits, spaces, "_", "." and "-", starting with a letter or digit',
        path,
      }),
    ];
  const holder = others.find((one) => one.name === name);
  if (holder === undefined) return [];
  const owner = holder.projectName === null ? '' : ` and belongs to ${holder.projectName}`;
  return [
    problem({
      code: 'CLUSTER_NAME_IN_USE',
      message: `network ${name} already exists${owner}`,
      fact: { kind: 'network-exists', name, owner },
      hint: `choose another name, or remove it first: flotilla network rm ${name}`,
      path,
    }),
  ];
}

/**
 * Rejected while a service uses it. As in Docker, a stopped container of `run` is no obstacle: it is disconnected.
 * Containers that are being removed keep their interfaces until then (reap.ts).
 */
export function decideNetworkRemove(view: View, network: NetworkObject): Change[] {
  const draft = new Draft(view, view.timeMs);
  for (const task of tasksOnNetwork(view, network.id))
    if (isStandalone(task.projectName) && !isLeaving(task) && isAtRest(view, task))
      draft.apply(
        decideDisconnect(draft.view, { containerId: task.containerId, networkId: network.id }),
      );
  const users = servicesUsing(draft.view, 'networks', network.id);
  if (users.length > 0)
    throw new AppError({
      code: 'CLUSTER_NETWORK_IN_USE',
      message: `network ${network.name} has active endpoints: it is in use by ${userNames(users)}`,
      hint: `remove these containers first, or disconnect them: flotilla network disconnect ${network.name} CONTAINER`,
    });
  return [
    ...draft.changes(),
    isAttached(draft.view, network.id)
      ? patch<'network'>(network, { desired: 'removed' })
      : remove(network),
  ];
}

export type WantedVolume = Pick<
  VolumeObject,
  'name' | 'driver' | 'options' | 'labels' | 'nodeId' | 'ownerName'
> & {
  readonly owner?: ResourceOwner | undefined;
};

/** No change if a volume of this name exists. */
export function decideVolumeCreate(
  view: View,
  { nodeId, owner, ...wanted }: WantedVolume,
  idGenerator: IdGenerator,
): Change[] {
  const existing = volumeNamed(view, wanted.name);
  if (existing !== undefined)
    return existing.desired === 'present' ? [] : [patch<'volume'>(existing, { desired: 'present' })];
  const { driver, options, labels } = wanted;
  return [
    put({
      kind: 'volume',
      id: idGenerator.id(),
      ...unstored,
      ...wanted,
      projectName: null,
      key: wanted.name,
      ...owner,
      nodeId,
      desired: 'present',
      specHash: sha256Hex(stableText({ driver, options, labels })),
    }),
  ];
}

/**
 * Removes the record of a volume of which the node `nodeId` removes the data. If another node has the data, that
 * node removes it first; its report then deletes the record (report.ts). Rejected while a service uses it, unless
 * that service waits for a restore: it then gets an empty volume.
 */
export function decideVolumeRemove(
  view: View,
  { name, nodeId }: { readonly name: string; readonly nodeId: string },
): Change[] {
  const volumes = allOf(view, 'volume').filter((one) => one.name === name);
  const awaited = volumes.find(
    (one) => awaitsRestore(one) && servicesUsing(view, 'volumes', one.id).length > 0,
  );
  if (awaited !== undefined) return [patch<'volume'>(awaited, { isLost: false })];
  for (const volume of volumes) {
    const users = servicesUsing(view, 'volumes', volume.id);
    if (users.length > 0)
      throw new AppError({
        code: 'CLUSTER_VOLUME_IN_USE',
        message: `remove ${volume.name}: volume is in use by ${userNames(users)}`,
        hint: inUseHint(view, name, users),
      });
  }
  return volumes.map((one) =>
    one.nodeId === null || one.nodeId === nodeId
      ? remove(one)
      : patch<'volume'>(one, { desired: 'removed' }),
  );
}
