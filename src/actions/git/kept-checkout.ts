import { sha256Hex } from '../../base/sha256.ts';
import { keptCopies } from '../../engine/volume/kept-copies.ts';
import {
  ensureDir,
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

type Use = { readonly runs: number; readonly usedBytes: number };

let lastMove: Promise<unknown> = Promise.resolve();

/** A run may begin while the one before it ends. */
function inTurn(move: () => Promise<void>): Promise<void> {
  const moved = lastMove.then(move);
  lastMove = moved.catch(() => undefined);
  return moved;
}

/**
 * The checkout of an application between two runs, so that git only fetches and writes what has changed. Only root
 * can write to a checkout, so it is as git has left it.
 */
export class KeptCheckout {
  readonly #parts: Pick<Context, 'daemon' | 'queries'>;
  readonly #places: Places;
  readonly #keptDir: string;
  #use: Use | null = null;

  constructor(parts: Pick<Context, 'daemon' | 'queries'>, places: Places) {
    const { project, source } = places;
    this.#parts = parts;
    this.#places = places;
    const name = sha256Hex(JSON.stringify([project, source.id, source.settings.url])).slice(0, 16);
    this.#keptDir = `${parts.daemon.rootDir}/jails/kept-${name}`;
  }

  /** Moves the last checkout to the places of this run, if there is one. */
  take(): Promise<void> {
    return inTurn(() => this.#take());
  }

  /** Call it when nothing reads the files any more. */
  keep(): Promise<void> {
    return inTurn(() => this.#keep());
  }

  async #take(): Promise<void> {
    const { dir, scratchDir } = this.#places;
    const kept = this.#keptDir;
    await keptCopies.reclaim(kept);
    const use = await readTextIfThere(`${kept}/use`);
    if (use !== null) {
      await renamePath(`${kept}/files`, dir);
      await renamePath(`${kept}/git`, scratchDir);
      this.#use = JSON.parse(use);
    }
    await removeTree(kept);
  }

  async #keep(): Promise<void> {
    const { project, source, dir, scratchDir } = this.#places;
    const kept = this.#keptDir;
    const runs = (this.#use?.runs ?? 0) + 1;
    if (runs >= runsMax || (await pathExists(kept))) return;
    const usedBytes =
      this.#use?.usedBytes ??
      [...(await treeSizes([dir, scratchDir])).values()].reduce((a, b) => a + b, 0);
    await ensureDir(kept, 0o700);
    await renamePath(dir, `${kept}/files`);
    await renamePath(scratchDir, `${kept}/git`);
    await writeFileWhole(`${kept}/use`, JSON.stringify({ runs, usedBytes }));
    const hasOriginal = (): boolean => gitSourceOf(this.#parts.queries, project)?.id === source.id;
    await keptCopies.keep(kept, { usedBytes, hasOriginal });
  }
}
