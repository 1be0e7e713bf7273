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
import type { GitRun } from '../../model/git.ts';
import type { Context } from '../context.ts';
import { sourceOfRun, type StoredSource, tableOf } from './records.ts';

/** A repository keeps the files of every commit that it has fetched, so a run starts afresh after so many. */
const runsMax = 50;

export type Places = {
  readonly project: string;
  readonly source: StoredSource;
  readonly run: GitRun;
  /** The files, and the repositories or the listing of an upload. */
  readonly dir: string;
  readonly scratchDir: string;
};

/** By the kept directory, because a run may begin while the one before it ends. */
const inTurn = keyedLock();

/**
 * The checkout of an application between two runs, so that only changed files travel and are written. Only root
 * can write to a checkout, so it is as the last run has left it.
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

  /** Call it when nothing reads the files any more. Without `sizeBytes`, it measures them. */
  keep(sizeBytes?: number): Promise<void> {
    return inTurn(this.#keptDir, () => this.#keep(sizeBytes));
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

  async #keep(sizeBytes: number | undefined): Promise<void> {
    const { project, source, run, dir, scratchDir } = this.#places;
    const kept = this.#keptDir;
    const runs = run.upload === undefined ? this.#earlierRuns + 1 : 0;
    if (runs >= runsMax || (await pathExists(kept))) return;
    const usedBytes =
      sizeBytes ?? [...(await treeSizes([dir, scratchDir])).values()].reduce((sum, one) => sum + one, 0);
    try {
      await ensureDir(kept, 0o700);
      await renamePath(dir, `${kept}/files`);
      await renamePath(scratchDir, `${kept}/git`);
      await writeFileWhole(`${kept}/runs`, String(runs));
    } catch (error) {
      await removeTree(kept);
      throw error;
    }
    const hasOriginal = (): boolean =>
      sourceOfRun(tableOf(this.#parts.queries), project, run)?.id === source.id;
    await cachedCopies.keep(kept, { usedBytes, freedBytes: usedBytes, hasOriginal });
  }
}

export async function emptyCheckout(dir: string): Promise<void> {
  for (const name of await listDir(dir)) await removeTree(`${dir}/${name}`);
}
