import { join } from 'node:path';
import { asideOf } from '../../../model/backups/records.ts';
import { copyLabels } from '../../../model/data/data-hold.ts';
import { resolveLinks } from '../../../os/exchange.ts';
import { removeTree, renamePath } from '../../../os/files.ts';
import { fixedTreeOf } from '../../../os/paths/entry-exchange.ts';
import type { Incoming } from '../volume-transfers.ts';
import { whileStopped } from '../volume-users.ts';
import {
  type Fetch,
  type Labels,
  type Layout,
  type OpenPlace,
  type PlaceEngine,
  placeFailure,
  type Swap,
} from './place.ts';
import {
  canUndo,
  exchangeWhole,
  hasFormerFiles,
  inodeOf,
  isSwapped,
  type Pair,
} from './whole-exchange.ts';

/** The place of a volume. Its next files wait in the volume `NAME.SUFFIX`, which has the former ones after the swap. */
export class VolumePlace implements OpenPlace {
  readonly #engine: PlaceEngine;
  readonly #name: string;
  readonly #aside: Incoming;

  constructor(
    engine: PlaceEngine,
    { name, suffix }: { readonly name: string; readonly suffix: string },
  ) {
    this.#engine = engine;
    this.#name = name;
    this.#aside = { name: asideOf({ kind: 'volume', name }, suffix), id: suffix };
  }

  async check(): Promise<Layout> {
    const own = await this.#engine.volumes.get(this.#name);
    if (Object.keys(own?.options ?? {}).length > 0)
      throw placeFailure(
        `volume ${this.#name} has driver options on that node`,
        'remove that volume first',
      );
    const [disk] = own === null ? [] : (await fixedTreeOf(await resolveLinks(own.mountpoint))).dirs;
    if (disk !== undefined)
      throw placeFailure(
        `the files of volume ${this.#name} can't be replaced, because a disk is mounted at ${disk}`,
        'unmount it; to keep data on that disk, use a bind mount',
      );
    return { dir: this.#engine.info().dataRoot, fixedDirs: [], untouched: [] };
  }

  async stage(fetch: Fetch, signal: AbortSignal): Promise<string> {
    const transfers = await this.#engine.volumes.transfers();
    const fill = async (dir: string): Promise<void> => {
      await renamePath(await fetch(join(dir, 'fetched')), join(dir, '_data'));
      await removeTree(join(dir, 'fetched'));
    };
    try {
      await transfers.receiveBy(this.#aside, fill, signal);
      await transfers.makeVolume(this.#aside, { [copyLabels.of]: this.#name });
    } finally {
      await transfers.discard(this.#aside);
    }
    return inodeOf((await this.#pair()).aside);
  }

  async swap(mark: string, options: Swap = {}): Promise<void> {
    const [{ volumes }, name] = [this.#engine, this.#name];
    if ((await volumes.get(name)) === null)
      await volumes.create({ name, driver: 'local', labels: options.labels ?? {}, options: {} });
    const pair = await this.#pair();
    if (!(await isSwapped(pair, mark))) await this.#exchange(pair, options);
  }

  async undo(mark: string): Promise<void> {
    const pair = await this.#pair();
    if (await canUndo(pair, mark)) await this.#exchange(pair, {});
  }

  async finish(mark?: string, labels?: Labels): Promise<string | null> {
    const { volumes } = this.#engine;
    const transfers = await volumes.transfers();
    await transfers.discard(this.#aside);
    const pair = await this.#pair();
    if (mark !== undefined && (await isSwapped(pair, mark))) await transfers.renew(this.#name, labels);
    // NOTE: until it is renewed, the agent can take the volume for one that an earlier move has left, and rename it.
    if (labels !== undefined && !(await isSwapped(await this.#pair(), mark ?? '')))
      throw placeFailure(`volume ${this.#name} was set aside meanwhile`, 'run the command again');
    if (pair.aside === null) return null;
    if (await hasFormerFiles(pair.aside, mark)) return this.#aside.name;
    await volumes.remove(this.#aside.name);
    return null;
  }

  #exchange(pair: Pair, { signal = new AbortController().signal, keepsOwner }: Swap): Promise<void> {
    return whileStopped(this.#engine, { name: this.#name, signal }, (until) =>
      exchangeWhole(pair, { keepsOwner, signal: until }),
    );
  }

  async #pair(): Promise<Pair> {
    const { volumes } = this.#engine;
    const [own, aside] = [await volumes.get(this.#name), await volumes.get(this.#aside.name)];
    const isPlain = own !== null && Object.keys(own.options).length === 0;
    return { name: this.#name, path: isPlain ? own.mountpoint : null, aside: aside?.mountpoint ?? null };
  }
}
