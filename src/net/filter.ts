import { createHash } from 'node:crypto';
import { isAppError } from '../base/app-error.ts';
import type { IpFamily } from '../base/cidr.ts';
import { derived } from '../base/derived.ts';
import { listChanges } from '../base/kept-lists.ts';
import { type Pacer, runPaced } from '../base/pacer.ts';
import type { OverlayPorts } from '../model/node-network.ts';
import type { NftElement } from '../os/netlink-nft.ts';
import {
  changeElements,
  deleteTable,
  generation,
  hasTable,
  listElements,
  listRules,
  listTables,
  nextGeneration,
} from '../os/netlink-nft.ts';
import { netlinkFamily, openNetlink } from '../os/netlink-socket.ts';
import { runNft } from '../os/nft.ts';
import { rootless } from '../os/rootless/user-namespace.ts';
import { type Balanced, fewSlotCounts, slotCounts } from './balance.ts';
import { balancedId, createBalancer, elementKey, formatHold } from './balanced-elements.ts';
import type { ElementGroup } from './balanced-elements.ts';
import { settleDatagrams, vipVerdict } from './datagram-sets.ts';
import { replaceElements } from './element-changes.ts';
import { encodeElement, formatElement } from './element-rules.ts';
import type { Element } from './element-rules.ts';
import {
  balancedSets,
  buildFilterTable,
  datagramIdsMax,
  factsMap,
  probesSet,
  setNames,
} from './filter-rules.ts';
import { blameKernel } from './kernel-features.ts';
import { anyTablePrefix } from './link-names.ts';
import type { KernelNames } from './link-names.ts';
import { overlaySets } from './overlay/overlay-chains.ts';

/**
 * The nftables table of this instance. The nft command creates it in one transaction, with the elements that
 * established connections need; after that, only elements change, by netlink, in one transaction unless there are
 * thousands. The kernel's state is only read again if another program has changed nftables.
 */
export type Filter = {
  /**
   * In: `ports`, those between nodes; null on a single machine. Out: the removed and added elements, and whether
   * the table itself had to be created.
   */
  readonly make: (
    /** In lists. A list that is the same object as in the last call is skipped. */
    elements: readonly (readonly Element[])[],
    balanced: readonly Balanced[],
    ports: OverlayPorts | null,
  ) => Promise<{
    readonly removed: readonly NftElement[];
    readonly added: readonly NftElement[];
    readonly wasMade: boolean;
  }>;
  /** Whether no other program has changed nftables since our last change. */
  readonly isUntouched: () => boolean;
  /** A number that changes when another program changes nftables, and when the table is created. */
  readonly foreignChanges: () => number;
  /** Has the kernel trace the packets from this port, until the result is disposed of. */
  readonly trace: (sourcePort: number) => Disposable;
  /** The elements in the kernel, as keys of `elementKey`; empty if there is no table. */
  readonly keysNow: () => ReadonlySet<string>;
  /**
   * The virtual addresses that have had connections of other protocols than TCP, as in `balancedId`; null: too many to
   * count.
   */
  readonly datagramIds: () => ReadonlySet<string> | null;
  /** Such addresses, from before the table was created. Others are ignored. */
  readonly noteDatagrams: (addresses: readonly Buffer[]) => void;
  /**
   * Forgets such addresses that no longer exist, including those that an earlier daemon has left. Only looks for them
   * if there can be any. Call it once their flows are removed.
   */
  readonly forgetDatagrams: () => void;
  /**
   * Address families for which other instances on this host block foreign forwarding, because it was disabled
   * before.
   */
  readonly guardedByOthers: () => readonly IpFamily[];
  readonly purge: () => void;
  readonly close: () => void;
};

const balancedSetNames = Object.values(balancedSets).flatMap((one) => [...one.verdicts, ...one.slots]);
/** The kernel itself adds elements to those of datagrams. */
const elementSets: readonly string[] = [
  ...Object.values({ ...setNames, datagrams: [] }).flat(),
  ...balancedSetNames,
];
const setsOfNodes: readonly string[] = Object.values(overlaySets).flat();
const families = [0, 1] as const;
const vipVerdicts: readonly string[] = balancedSets.vip.verdicts;
const fact = { text: 1, rules: 2 } as const;

export function createFilter(names: KernelNames, pace: Pacer): Filter {
  const socket = openNetlink(netlinkFamily.netfilter);
  const { table } = names;
  let rules = rulesOf(names, null);
  /** The elements in the kernel, by set and key; null: they have to be read. */
  let known: Map<string, NftElement> | null = null;
  /** The same elements. */
  let groups: readonly ElementGroup[] = [];
  let seenGeneration = -1;
  let ownChanges = 0;
  /** Whether the sets of datagrams may have addresses that no longer exist. */
  let haveVipsLeft = true;
  const balance = createBalancer(ownSlotCounts());

  const listIfThere = (set: string, of: string = table): NftElement[] => {
    try {
      return listElements(socket, { table: of, set });
    } catch (error) {
      // NOTE: a table with a missing set is recreated.
      if (isAppError(error, 'OS_NETLINK')) return [];
      throw error;
    }
  };
  const read = (): Map<string, NftElement> =>
    new Map(
      (rules.ports === null ? elementSets : [...elementSets, ...setsOfNodes])
        .flatMap((set) => listIfThere(set))
        .map((one) => [elementKey(one), one]),
    );
  const isIntact = (): boolean => {
    if (!hasTable(socket, table)) return false;
    const facts = new Map(
      listIfThere(factsMap).map((one) => [one.key.readUInt32LE(0), one.data?.readUInt32LE(0)]),
    );
    return (
      facts.get(fact.text) === rules.digest &&
      facts.get(fact.rules) === digestOf(listRules(socket, table))
    );
  };
  const remake = async (elements: readonly Element[], balanced: readonly Balanced[]): Promise<void> => {
    const lines = [
      ...elements.map((one) => formatElement(one, table)),
      ...balanced.map((one) => formatHold(one, table)),
    ];
    await runNft(
      `table inet ${table} {}\ndelete table inet ${table}\n${rules.text}${lines.join('\n')}\n`,
    ).catch(blameKernel);
    const add = [
      factElement(fact.text, rules.digest),
      factElement(fact.rules, digestOf(listRules(socket, table))),
    ];
    changeElements(socket, { table, remove: [], add });
  };
  /** In: changes of the sets of datagrams and probes, which are not in `known`. */
  const changeUnknown = (change: Pick<Parameters<typeof changeElements>[1], 'remove' | 'add'>): void => {
    if (change.remove.length + change.add.length === 0) return;
    changeElements(socket, { table, ...change });
    seenGeneration = nextGeneration(seenGeneration);
    ownChanges += 1;
  };

  return {
    make: async (elements, balanced, ports) => {
      let wasMade = false;
      if (JSON.stringify(ports) !== JSON.stringify(rules.ports)) {
        rules = rulesOf(names, ports);
        known = null;
      }
      let now = known;
      let current = generation(socket);
      if (now === null || current !== seenGeneration) {
        known = null;
        wasMade = !isIntact();
        if (wasMade) {
          await remake(elements.flat(), balanced);
          current = generation(socket);
        }
        now = await pace(read);
        haveVipsLeft = true;
      }
      const desired = [...elements.map(groupOf), ...(await runPaced(balance(balanced, now), pace))];
      // Only compares groups that are not the same as before.
      const changedGroups = listChanges(known === null ? [] : groups, desired);
      const steps = replaceElements(now, {
        former: known === null ? [[...now]] : changedGroups.removed,
        next: changedGroups.added,
        isBalanced: ({ set }) => balancedSetNames.includes(set),
        commit: ({ removed, added }) => {
          changeElements(socket, { table, remove: removed, add: added });
          // NOTE: not the kernel's number, which also counts what others have changed in the meantime.
          current = nextGeneration(current);
          ownChanges += 1;
        },
      });
      known = null;
      const changes = await runPaced(steps, pace);
      haveVipsLeft ||= changes.removed.some(
        (one) => vipVerdicts.includes(one.set) && !now.has(elementKey(one)),
      );
      known = now;
      groups = desired;
      seenGeneration = current;
      // NOTE: a new table only loses the elements that held connections back. Flows may be from any earlier state.
      return { ...changes, removed: wasMade ? [] : changes.removed, wasMade };
    },
    isUntouched: () => known !== null && generation(socket) === seenGeneration,
    foreignChanges: () => generation(socket) - ownChanges,
    trace: (port) => {
      const elements = [{ set: probesSet, key: Buffer.of(port >> 8, port), keyEnd: null, data: null }];
      changeUnknown({ remove: [], add: elements });
      return { [Symbol.dispose]: () => changeUnknown({ remove: listIfThere(probesSet), add: [] }) };
    },
    datagramIds: () => {
      const lists = families.map((family) =>
        listIfThere(setNames.datagrams[family]).map(({ key }) =>
          balancedId({ kind: 'vip', family }, key),
        ),
      );
      return lists.some((one) => one.length >= datagramIdsMax) ? null : new Set(lists.flat());
    },
    noteDatagrams: (addresses) => {
      const distinct = new Map(addresses.map((key) => [key.toString('latin1'), key]));
      const add = families.flatMap((family) =>
        [...distinct.values()]
          .filter((key) => key.length === (family === 0 ? 4 : 16))
          .map((key) => vipVerdict(family, key))
          .filter((verdict) => known?.has(elementKey(verdict)) === true)
          .slice(0, datagramIdsMax)
          .map((verdict) => ({ ...verdict, set: setNames.datagrams[family] })),
      );
      changeUnknown({ remove: [], add });
    },
    forgetDatagrams: () => {
      if (!haveVipsLeft || known === null) return;
      const there = known;
      const changes = families.map((family) =>
        settleDatagrams(family, listIfThere(setNames.datagrams[family]), there),
      );
      try {
        changeUnknown({
          remove: changes.flatMap((one) => one.remove),
          add: changes.flatMap((one) => one.add),
        });
        haveVipsLeft = false;
      } catch (error) {
        // The sets have changed since they were listed. The next check tries again.
        if (!isAppError(error, 'OS_NETLINK')) throw error;
      }
    },
    keysNow: () => new Set((known ?? read()).keys()),
    guardedByOthers: () => {
      const others = listTables(socket).filter((one) => one.startsWith(anyTablePrefix) && one !== table);
      const keys = others
        .flatMap((one) => listIfThere(setNames.guarded, one))
        .map((one) => elementKey(one));
      return ([4, 6] as const).filter((family) =>
        keys.includes(
          elementKey(
            encodeElement({ set: setNames.guarded, key: [{ kind: 'family', family }], data: null }),
          ),
        ),
      );
    },
    purge: () => {
      known = null;
      deleteTable(socket, table);
    },
    close: () => socket.close(),
  };
}

function ownSlotCounts(): readonly number[] {
  return rootless() === null ? slotCounts : fewSlotCounts;
}

function rulesOf(
  names: KernelNames,
  ports: OverlayPorts | null,
): { readonly ports: OverlayPorts | null; readonly text: string; readonly digest: number } {
  const text = buildFilterTable(names, ports, ownSlotCounts());
  return { ports, text, digest: digestOf([Buffer.from(text)]) };
}

function factElement(key: number, value: number): NftElement {
  const number = (one: number): Buffer => Buffer.from(Uint32Array.of(one).buffer);
  return { set: factsMap, key: number(key), keyEnd: null, data: number(value) };
}

function digestOf(parts: readonly Buffer[]): number {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest().readUInt32LE(0);
}

const groupOf = derived((elements: readonly Element[]) =>
  elements.map(encodeElement).map((one) => [elementKey(one), one] as const),
);
