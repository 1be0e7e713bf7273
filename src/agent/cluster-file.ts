import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { writeFileWhole } from '../os/files.ts';
import { replaceFileSync } from '../os/sync-files.ts';
import type { FollowedObjects } from './held.ts';

/** The part of an assignment about the rest of the cluster. It can be a hundred times as large as the node's own. */
export type ClusterObjects = Pick<
  FollowedObjects,
  'services' | 'nodes' | 'remoteTasks' | 'routed' | 'sections'
>;

/** Writing takes at most one in this many parts of the time. */
const restShare = 20;
/** Objects that are encoded without a break, which takes less than a millisecond, like a part of a long list. */
const sliceObjects = 100;

/**
 * Keeps the latest `ClusterObjects` in a file, for a daemon that starts while no manager responds. In a large cluster,
 * they change all the time, so the file may be a few seconds old.
 */
export class ClusterFile {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #restMsMin: number;
  #latest: ClusterObjects = {};
  #written: ClusterObjects | null = null;
  #writing: Promise<void> | null = null;
  #endRest = (): void => undefined;
  #isEnding = false;

  constructor(options: {
    readonly path: string;
    readonly clock: Clock;
    readonly log: Log;
    readonly restMsMin?: number;
  }) {
    this.#restMsMin = options.restMsMin ?? 0;
    this.#path = options.path;
    this.#clock = options.clock;
    this.#log = options.log;
  }

  /** The first objects are written before this returns. */
  save({ services = [], nodes = [], remoteTasks = [], routed, sections }: ClusterObjects): void {
    this.#latest = {
      services,
      nodes,
      remoteTasks,
      ...(routed === undefined ? {} : { routed }),
      ...(sections === undefined ? {} : { sections }),
    };
    if (this.#written === null) {
      replaceFileSync(this.#path, JSON.stringify(this.#latest));
      this.#written = this.#latest;
    } else this.#schedule();
  }

  /** Resolves when the latest objects are in the file. */
  async flush(): Promise<void> {
    this.#isEnding = true;
    this.#endRest();
    while (this.#writing !== null) await this.#writing;
    this.#isEnding = false;
  }

  #schedule(): void {
    if (isSame(this.#latest, this.#written)) return;
    this.#writing ??= this.#write(this.#latest).finally(() => {
      this.#writing = null;
      this.#schedule();
    });
  }

  async #write(objects: ClusterObjects): Promise<void> {
    const beganMs = this.#clock.monotonicMs();
    try {
      await writeFileWhole(this.#path, await this.#encode(objects));
    } catch (error) {
      this.#log.error('agent.memory-not-saved', { error: String(error) });
    }
    this.#written = objects;
    await this.#rest(Math.max(this.#restMsMin, (this.#clock.monotonicMs() - beganMs) * restShare));
  }

  /** As JSON, in parts. */
  async #encode(objects: ClusterObjects): Promise<readonly string[]> {
    const parts: string[] = [];
    for (const [name, list] of Object.entries(objects)) {
      parts.push(`${parts.length === 0 ? '{' : '],'}${JSON.stringify(name)}:[`);
      const count = list === objects.remoteTasks ? 1 : sliceObjects;
      for (let index = 0; index < list.length; index += count) {
        if (index > 0 && !this.#isEnding) await this.#rest(0);
        const slice = list.slice(index, index + count).map((one) => JSON.stringify(one));
        parts.push(`${index === 0 ? '' : ','}${slice.join(',')}`);
      }
    }
    return [...parts, ']}'];
  }

  #rest(ms: number): Promise<void> {
    if (this.#isEnding) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.#clock.after(ms, resolve, true);
      this.#endRest = () => {
        cancel();
        resolve();
      };
    });
  }
}

function isSame(a: ClusterObjects, b: ClusterObjects | null): boolean {
  return (
    a.services === b?.services &&
    a.nodes === b?.nodes &&
    a.remoteTasks === b?.remoteTasks &&
    a.routed === b?.routed &&
    a.sections === b?.sections
  );
}
