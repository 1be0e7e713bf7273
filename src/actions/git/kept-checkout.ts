import { sha256Hex } from '../../base/sha256.ts';
import { keyedLock } from '../../engine/container/keyed-lock.ts';
import { cachedCopies } from '../../engine/volume/cached-copies.ts';
import {
  ensureDir,
  listDir,
  pathExists,
  readTextIfThere,
  removeTree,
  renamePath,
  writeFileWhole,
} from '../../os/files.ts';
import { treeSizes } from '../../os/tree-size.ts';
import type { Context } from '../context.ts';
import { gitSourceOf, type StoredSource } from './records.ts';

/** A repository keeps the files of every commit that it has fetched, so a run starts afresh after so many. */
const runsMax = 50;

type Places = {
  readonly project: string;
  readonly source: StoredSource;
  /** The files, and the repositories. */
  readonly dir: string;
  readonly scratchDir: string;
};

/** By the kept directory, because a run may begin while the one before it ends. */
const inTurn = keyedLock();

/**
 * The checkout of an application between two runs, so that git only fetches and writes what has changed. Only root
 * can write to a checkout, so it is as git has left it.
 */
export class KeptCheckout {
  readonly #parts: Pick<Context, 'daemon' | 'queries'>;
  readonly #places: Places;
  readonly #keptDir: string;
  #earlierRuns = 0;

  constructor(parts: Pick<Context, 'daemon' | 'queries'>, places: Places) {
    const { project, source } = places;
    this.#parts = parts;
    this.#places = places;
    const name = sha256Hex(JSON.stringify([project, source.id, source.settings.url])).slice(0, 16);
    this.#keptDir = `${parts.daemon.rootDir}/jails/kept-${name}`;
  }

  /** Moves the last checkout to the places of this run, if there is one. */
  take(): Promise<void> {
    return inTurn(this.#keptDir, () => this.#take());
  }

  /** Call it when nothing reads the files any more. */
  keep(): Promise<void> {
    return inTurn(this.#keptDir, () => this.#keep());
  }

  async #take(): Promise<void> {
    const { dir, scratchDir } = this.#places;
    const kept = this.#keptDir;
    await cachedCopies.reclaim(kept);
    const runs = await readTextIfThere(`${kept}/runs`);
    if (runs !== null) {
      await renamePath(`${kept}/files`, dir);
      await renamePath(`${kept}/git`, scratchDir);
      this.#earlierRuns = Number(runs);
    }
    await removeTree(kept);
  }

  async #keep(): Promise<void> {
    const { project, source, dir, scratchDir } = this.#places;
    const kept = this.#keptDir;
    const runs = this.#earlierRuns + 1;
    if (runs >= runsMax || (await pathExists(kept))) return;
    const usedBytes = [...(await treeSizes([dir, scratchDir])).values()].reduce(
      (sum, one) => sum + one,
      0,
    );
    try {
      await ensureDir(kept, 0o700);
      await renamePath(dir, `${kept}/files`);
      await renamePath(scratchDir, `${kept}/git`);
      await writeFileWhole(`${kept}/runs`, String(runs));
    } catch (error) {
      await removeTree(kept);
      throw error;
    }
    const hasOriginal = (): boolean => gitSourceOf(this.#parts.queries, project)?.id === source.id;
    await cachedCopies.keep(kept, { usedBytes, freedBytes: usedBytes, hasOriginal });
  }
}

export async function emptyCheckout(dir: string): Promise<void> {
  for (const name of await listDir(dir)) await removeTree(`${dir}/${name}`);
}
