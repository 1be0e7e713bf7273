import {
  type Connection,
  type ContainerOnNetwork,
  decideConnect,
  decideDisconnect,
} from '../cluster/decide/connect.ts';
import {
  type DataKind,
  type DataLabels,
  decideDataCreate,
  decideDataLabels,
  decideDataRemove,
  type WantedData,
} from '../cluster/decide/data.ts';
import { type IdGenerator, put } from '../cluster/decide/draft.ts';
import { volumesSetAside } from '../cluster/decide/locations/set-aside.ts';
import {
  decideDefaultNetwork,
  decideNetworkCreate,
  decideNetworkRemove,
  decideVolumeCreate,
  decideVolumeRemove,
  type WantedNetwork,
  type WantedVolume,
} from '../cluster/decide/resources.ts';
import { get, type View } from '../cluster/state/view.ts';
import type { NetworkObject, ResourceObject } from '../model/objects.ts';
import type { Change } from '../model/transaction.ts';
import type { Planner } from './planner.ts';
import type { Ownership } from '../model/access/ownership.ts';
import { decideVolumeRenew } from '../cluster/decide/members/renew-volume.ts';

/**
 * Networks, volumes, secrets and configs that belong to no application. Each call returns once the change is
 * durable. Errors: CLUSTER_*, MANAGER_*.
 */
export type Resources = {
  readonly createNetwork: (wanted: WantedNetwork) => Promise<NetworkObject>;
  /** The network of containers without `--network`. */
  readonly ensureDefaultNetwork: () => Promise<void>;
  readonly removeNetwork: (id: string) => Promise<void>;
  /** Returns the revision of the store with the change. */
  readonly connectNetwork: (wanted: Connection) => Promise<number>;
  /** The same. */
  readonly disconnectNetwork: (wanted: ContainerOnNetwork) => Promise<number>;
  /** Records that a node has it, so that applications can use it. */
  readonly createVolume: (
    wanted: Partial<WantedVolume> & Pick<WantedVolume, 'name' | 'nodeId'>,
  ) => Promise<void>;
  /** The caller removes the data on its node, `nodeId`. `isRenewed`: see `decideVolumeRenew`. */
  readonly removeVolume: (volume: {
    readonly name: string;
    readonly nodeId: string;
    readonly isRenewed?: boolean;
  }) => Promise<void>;
  /** Returns its id. */
  readonly createData: (wanted: WantedData) => Promise<string>;
  readonly labelData: (wanted: DataLabels) => Promise<void>;
  readonly removeData: (kind: DataKind, reference: string) => Promise<void>;
  /** Skips an object that has changed since it was read. */
  readonly recordOwners: (
    all: readonly { readonly object: ResourceObject; readonly ownership: Ownership }[],
  ) => Promise<void>;
};

const plainVolume = { driver: 'local', options: {}, labels: {} } as const;

export function createResources(planner: Planner, view: () => View): Resources {
  /** Returns the revision of the store with the changes. */
  const write = async (
    decide: (now: View, idGenerator: IdGenerator) => readonly Change[],
  ): Promise<number> => {
    const { revision } = await planner.submit((now, idGenerator) => ({
      changes: decide(now, idGenerator),
      result: null,
    }));
    return revision;
  };
  return {
    createNetwork: async (wanted) => {
      const { result } = await planner.submit((now, idGenerator) => {
        const { changes, object } = decideNetworkCreate(now, wanted, idGenerator);
        return { changes, result: object };
      });
      return result;
    },
    ensureDefaultNetwork: async () => {
      if (decideDefaultNetwork(view(), planner.idGenerator).length > 0)
        await write(decideDefaultNetwork);
    },
    removeNetwork: async (id) => {
      await write((now) => {
        const network = get(now, 'network', id);
        return network === undefined ? [] : decideNetworkRemove(now, network);
      });
    },
    connectNetwork: (wanted) => write((now) => decideConnect(now, wanted)),
    disconnectNetwork: (wanted) => write((now) => decideDisconnect(now, wanted)),
    createVolume: async (wanted) => {
      await write((now, idGenerator) =>
        decideVolumeCreate(now, { ...plainVolume, ...wanted }, idGenerator),
      );
    },
    removeVolume: async (volume) => {
      await write((now, ids) => {
        if (volume.isRenewed === true) return decideVolumeRenew(now, volume.name, ids);
        const changes = decideVolumeRemove(now, volume);
        return [...changes, ...volumesSetAside(now, changes, ids).map(put)];
      });
    },
    createData: async (wanted) => {
      const { result } = await planner.submit((now, idGenerator) => {
        const object = decideDataCreate(now, wanted, idGenerator);
        return { changes: [put(object)], result: object.id };
      });
      return result;
    },
    labelData: async (wanted) => {
      await write((now) => decideDataLabels(now, wanted));
    },
    removeData: async (kind, reference) => {
      await write((now) => decideDataRemove(now, kind, reference));
    },
    recordOwners: async (all) => {
      await write((now) =>
        all.flatMap(({ object: { namedFor: _former, ...object }, ownership }) =>
          get(now, object.kind, object.id)?.version === object.version
            ? put({ ...object, ...ownership })
            : [],
        ),
      );
    },
  };
}
