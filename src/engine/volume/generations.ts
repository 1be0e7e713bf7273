import { join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { ensureDir, listDir, pathExists, removeTree, renameDurable } from '../../os/files.ts';
import type { Pipe } from '../../os/programs/program-pipe.ts';
import {
  type GenerationPass,
  receiveGeneration,
  runCopyScript,
  syncTree,
} from '../../os/programs/rsync.ts';
import { withinRoom } from './room.ts';
import { checkVolumeName } from './volume-files.ts';
import { storedNameOf } from './stored-name.ts';

type Part = { readonly generation: number; readonly name: string };

/**
 * The standby copies that this node has of one group of volumes:
 *
 *     volumes/_standby/<id>/<generation>/<volume>/      complete and on disk; never changed
 *                           <generation>.part/          being received or removed
 *
 * Generations share unchanged files through hard links. No volume can be called `_standby`, so no command sees them.
 */
export class Generations {
  readonly dir: string;

  constructor(dataRoot: string, id: string) {
    checkVolumeName(id);
    this.dir = join(dataRoot, 'volumes', '_standby', id);
  }

  /** Removes what an interrupted round has left. Returns the last complete generation. */
  async begin(): Promise<number | undefined> {
    await ensureDir(join(this.dir, '..', '..'), 0o711);
    await ensureDir(this.dir, 0o700);
    await this.#removeParts();
    return (await this.#complete()).at(-1);
  }

  async receive(
    {
      generation,
      name: given,
      base,
      pass,
    }: Part & { readonly base: number | null; readonly pass: GenerationPass },
    pipe: Pipe,
    signal: AbortSignal,
  ): Promise<void> {
    const name = storedNameOf(given);
    checkVolumeName(name);
    const dir = join(this.dir, `${generation}.part`, name);
    const baseDir = join(this.dir, String(base), name);
    await ensureDir(dir, 0o700);
    try {
      const target = { dir, base: (await pathExists(baseDir)) ? baseDir : null, pass };
      await withinRoom(target, signal, (until) => receiveGeneration(target, pipe, until));
    } catch (error) {
      // The disk may be full.
      await removeTree(join(dir, '..'));
      throw error;
    }
  }

  async seal(generation: number, signal: AbortSignal): Promise<void> {
    await syncTree(this.dir, signal);
    await renameDurable(join(this.dir, `${generation}.part`), join(this.dir, String(generation)));
  }

  /**
   * Links the files of a volume into `target`, so the generation stays whole if nothing starts on them. After the
   * restore of an older store, the generation that it names is gone, and the last one takes its place.
   */
  async link({ generation, name }: Part, target: string, signal: AbortSignal): Promise<void> {
    checkVolumeName(storedNameOf(name));
    const all = await this.#complete();
    const source = join(
      this.dir,
      String(all.includes(generation) ? generation : all.at(-1)),
      storedNameOf(name),
    );
    if (!(await pathExists(source)))
      throw new AppError({
        code: 'ENGINE_STANDBY_MISSING',
        message: `the standby copy of volume ${name} is missing in ${this.dir}`,
        hint: 'start the node of the volume; if that node is lost, `flotilla status` shows what else you can do',
      });
    await runCopyScript('rm -rf -- "$2"; cp -al -- "$1" "$2"', [source, target], signal);
  }

  /** Later generations stay: the request may be a late one of a former leader. */
  async removeBefore(generation: number): Promise<void> {
    for (const one of await this.#complete()) {
      if (one >= generation) continue;
      const part = join(this.dir, `${one}.part`);
      await renameDurable(join(this.dir, String(one)), part);
      await removeTree(part);
    }
  }

  async removeAll(): Promise<void> {
    await this.removeBefore(Infinity);
    await removeTree(this.dir);
  }

  async #complete(): Promise<number[]> {
    const names = (await listDir(this.dir)).filter((one) => /^\d+$/.test(one));
    return names.map(Number).sort((a, b) => a - b);
  }

  async #removeParts(): Promise<void> {
    for (const name of await listDir(this.dir))
      if (name.endsWith('.part')) await removeTree(join(this.dir, name));
  }
}
