import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { Secret } from '../../base/secret.ts';
import { object, parseJsonText, text } from '../../base/shape.ts';
import { readTextIfThere, writeFileWhole } from '../../os/files.ts';
import { logStart, type Position, positionShape } from './records.ts';

const fileShape = object({ cluster: text, position: positionShape });

/** How far this manager has read the log. With it, a restored etcd is also noticed after a restart of the manager. */
export class PositionFile {
  readonly #path: string;
  readonly #cluster: string;
  #records = 0;
  #writing: Promise<void> = Promise.resolve();

  constructor(dir: string, key: Secret) {
    this.#path = join(dir, 'etcd-position.json');
    // NOTE: a store that is created again may have the same IDs, but has a new key.
    this.#cluster = createHash('sha256').update(key.reveal()).digest('hex').slice(0, 16);
  }

  /** The beginning of the log if the file is missing, unreadable or of another cluster. */
  async read(): Promise<Position> {
    const file = parseJsonText(fileShape, (await readTextIfThere(this.#path)) ?? 'null', this.#path);
    const position =
      file.kind === 'parsed' && file.value.cluster === this.#cluster ? file.value.position : logStart;
    this.#records = position.records;
    return position;
  }

  /** Only writes a later position. Errors: those of the file system. */
  save(position: Position): Promise<void> {
    if (position.records <= this.#records) return this.#writing;
    this.#records = position.records;
    const written = this.#writing.then(() =>
      writeFileWhole(this.#path, JSON.stringify({ cluster: this.#cluster, position })),
    );
    this.#writing = written.catch(() => undefined);
    return written;
  }
}
