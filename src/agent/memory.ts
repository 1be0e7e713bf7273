import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import {
  flag,
  listOf,
  mapOf,
  nullable,
  object,
  number,
  optional,
  parseJsonText,
  problemsText,
  type Shape,
  struct,
  text,
  integer,
} from '../base/shape.ts';
import type { Authority, NodeObjects } from '../model/assignment.ts';
import {
  failedRunShape,
  authorityShape,
  nodeObjectsFields,
  savedSectionShape,
  taskDesiredShape,
} from '../model/assignment-shape.ts';
import {
  ensureDir,
  readTextIfThere,
  removeFile,
  writeFileDurable,
  writeFileWhole,
} from '../os/files.ts';
import { replaceVolatileSync } from '../os/sync-files.ts';
import { ClusterFile, type ClusterObjects } from './cluster-file.ts';
import { ConfigFiles, withoutContent } from './config-files.ts';
import { type FollowedObjects, nobody } from './held.ts';
import { type MemoryFiles, SecretFile } from './secret-file.ts';
import { freshMemory, type TaskMemory } from './step.ts';

/** What the node followed before the machine went down. */
export type FormerObjects = Omit<FollowedObjects, 'sections'> & { readonly bootId: string };

type OpenOptions = {
  readonly dir: string;
  readonly runDir: string;
  readonly bootId: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly files: MemoryFiles;
};

type AgentMemoryOptions = {
  dir: string;
  runDir: string;
  log: Log;
  secrets: SecretFile;
  configs: ConfigFiles;
  cluster: ClusterFile;
  clusterCopy: ClusterFile;
  objectsBeforeBoot: NodeObjects | null;
  tasks: Map<string, TaskMemory>;
  removals: readonly string[];
  assignment: FollowedObjects | null;
  former: FormerObjects | null;
  bootId: string;
  isNewBoot: boolean;
};

/**
 * What the agent keeps on disk, so that it can work without a manager and distinguish a reboot from a
 * restart of the daemon: the last assignment, and a few facts about each task. Both files are always
 * replaced as a whole. A crash only loses the latest write, and the agent can learn its content again
 * from the containers and the manager.
 *
 * The assignment that the agent acts on is only valid until the next reboot, so it is stored in the run
 * directory. Two parts have their own files: the content of its secrets, which is only kept in memory
 * (secret-file.ts), and what it says about other nodes (cluster-file.ts). A second copy without secrets
 * survives a reboot, for a node that finds no leader (lone-start.ts), and for a manager that has lost its
 * store. Large configs are beside it (config-files.ts).
 * It also records requested removals, because a power cut may bring a removed container back.
 */
export class AgentMemory {
  readonly #dir: string;
  readonly #runDir: string;
  readonly #log: Log;
  readonly #secrets: SecretFile;
  readonly #configs: ConfigFiles;
  readonly #cluster: ClusterFile;
  readonly #clusterCopy: ClusterFile;
  /** null on a laptop, and if a manager has sent an assignment since the boot. */
  readonly objectsBeforeBoot: NodeObjects | null;
  readonly #tasks: Map<string, TaskMemory>;
  readonly savedAssignment: FollowedObjects | null;
  readonly formerObjects: FormerObjects | null;
  readonly #removals: Set<string>;
  /** true if the machine was restarted, so that no process from before exists. */
  readonly isNewBoot: boolean;
  readonly #bootId: string;
  #pendingAssignment: FollowedObjects | null = null;
  #latestAssignment: FollowedObjects | null = null;
  #writtenAssignment: FollowedObjects | null;
  #isCopyStale = false;
  #syncWaiters: (() => void)[] = [];
  #isTasksDirty = false;
  #writing: Promise<void> | null = null;

  private constructor(fields: AgentMemoryOptions) {
    this.#dir = fields.dir;
    this.#runDir = fields.runDir;
    this.#log = fields.log;
    this.#secrets = fields.secrets;
    this.#configs = fields.configs;
    this.#cluster = fields.cluster;
    this.#clusterCopy = fields.clusterCopy;
    this.objectsBeforeBoot = fields.objectsBeforeBoot;
    this.#tasks = fields.tasks;
    this.#bootId = fields.bootId;
    this.#removals = new Set(fields.removals);
    this.formerObjects = fields.former;
    this.savedAssignment = fields.assignment;
    this.#writtenAssignment = fields.assignment;
    this.isNewBoot = fields.isNewBoot;
  }

  static async open(options: OpenOptions): Promise<AgentMemory> {
    await ensureDir(options.dir);
    await ensureDir(options.runDir);
    const secrets = await SecretFile.open(options);
    const configs = new ConfigFiles(`${options.dir}/configs`);
    const revive = await configs.load();
    const read = async <T>(shape: Shape<T>, path: string): Promise<T | null> =>
      readSaved(shape, path, { log: options.log, revive });
    const followed = await read(followedShape, `${options.runDir}/assignment.json`);
    const clusterPath = `${options.runDir}/cluster.json`;
    const others = await read(clusterShape, clusterPath);
    const complete = followed === null ? null : { ...followed, ...others };
    const assignment = withSecrets(withAuthority(complete), await secrets.load(), options.log);
    const former = await read(formerShape, `${options.dir}/objects.json`);
    const copyPath = `${options.dir}/cluster.json`;
    const isFromBefore = assignment === null && former !== null && former.bootId !== options.bootId;
    const othersBefore = isFromBefore ? await read(clusterShape, copyPath) : null;
    const saved = await read(tasksShape, `${options.dir}/tasks.json`);
    const isNewBoot = saved !== null && saved.bootId !== options.bootId;
    const tasks = new Map(Object.entries(saved?.tasks ?? {}));
    // After a reboot nothing is running: tasks that should run must be started again.
    if (isNewBoot) for (const [id, memory] of tasks) tasks.set(id, { ...memory, fulfilled: null });
    return new AgentMemory({
      dir: options.dir,
      runDir: options.runDir,
      log: options.log,
      secrets,
      configs,
      cluster: new ClusterFile({ path: clusterPath, clock: options.clock, log: options.log }),
      clusterCopy: new ClusterFile({ ...options, path: copyPath, restMsMin: copyRestMs }),
      objectsBeforeBoot: former && othersBefore && { ...former, ...othersBefore },
      tasks,
      removals: saved?.removals ?? [],
      assignment,
      former,
      bootId: options.bootId,
      isNewBoot,
    });
  }

  task(taskId: string): TaskMemory {
    return this.#tasks.get(taskId) ?? freshMemory;
  }

  setTask(taskId: string, memory: TaskMemory): void {
    this.#tasks.set(taskId, memory);
    this.#isTasksDirty = true;
    this.#schedule();
  }

  forgetTask(taskId: string): void {
    if (this.#tasks.delete(taskId)) {
      this.#isTasksDirty = true;
      this.#schedule();
    }
  }

  /**
   * Records that a task's removal was requested. The last `removalsMax` removals are kept; by then, the
   * disk has long forgotten the container.
   */
  noteRemoval(taskId: string): void {
    if (this.#removals.has(taskId)) return;
    this.#removals.add(taskId);
    const [oldest] = this.#removals;
    if (this.#removals.size > removalsMax && oldest !== undefined) this.#removals.delete(oldest);
    this.#isTasksDirty = true;
    this.#schedule();
  }

  isToBeRemoved(taskId: string): boolean {
    return this.#removals.has(taskId);
  }

  /**
   * A new task is saved before this returns: otherwise, after a crash, its container would have no
   * network until a manager connects. If the content of its secrets is missing, the file is unusable,
   * and the agent waits for the manager.
   */
  saveAssignment(assignment: FollowedObjects): void {
    this.#pendingAssignment = assignment;
    this.#latestAssignment = assignment;
    const known = new Set(this.#writtenAssignment?.tasks.map((one) => one.task.id));
    if (assignment.tasks.some((one) => !known.has(one.task.id))) {
      try {
        this.#keepLatest();
      } catch (error) {
        this.#log.error('agent.memory-not-saved', { error: String(error) });
      }
    }
    this.#schedule();
  }

  /** Resolves when everything up to now is on disk. */
  async flush(): Promise<void> {
    while (this.#writing !== null) await this.#writing;
    await this.#cluster.flush();
    await this.#clusterCopy.flush();
  }

  /** Resolves when no power cut can bring back an assignment before the latest one. */
  sync(): Promise<void> {
    this.#schedule();
    return new Promise((resolve) => this.#syncWaiters.push(resolve));
  }

  /** Secrets first: without them, the assignment would be useless. */
  async #writeAssignment(assignment: FollowedObjects): Promise<void> {
    const contents = new Map(
      assignment.tasks.flatMap((one) => one.secrets).map((secret) => [secret.id, secret.dataBase64]),
    );
    await this.#secrets.save(contents);
    await this.#configs.save(assignment.tasks);
    this.#keepLatest();
  }

  /**
   * Written immediately, so that no older version can overwrite it. It is not synced to disk, since the
   * run directory only matters until the next reboot.
   */
  #keepLatest(): void {
    const assignment = this.#latestAssignment;
    if (assignment === null || assignment === this.#writtenAssignment) return;
    this.#cluster.save(assignment);
    const text = JSON.stringify(ownObjects(assignment));
    replaceVolatileSync(`${this.#runDir}/assignment.json`, text);
    this.#writtenAssignment = assignment;
  }

  #schedule(): void {
    this.#writing ??= this.#write().finally(() => {
      this.#writing = null;
      if (
        this.#isTasksDirty ||
        this.#pendingAssignment !== null ||
        this.#isCopyStale ||
        this.#syncWaiters.length > 0
      )
        this.#schedule();
    });
  }

  async #write(): Promise<void> {
    // Waits for the end of the current turn of the event loop, so that changes made together are written
    // once.
    await Promise.resolve();
    const assignment = this.#pendingAssignment;
    this.#pendingAssignment = null;
    const isTasksDirty = this.#isTasksDirty;
    this.#isTasksDirty = false;
    // The copy is written once no newer one follows: the changes of one command come in quick succession.
    const waiters = this.#syncWaiters.splice(0);
    const isCopyDue = waiters.length > 0 || (this.#isCopyStale && assignment === null);
    this.#isCopyStale = !isCopyDue && (this.#isCopyStale || assignment !== null);
    try {
      if (assignment !== null) await this.#writeAssignment(assignment);
      if (isTasksDirty)
        await writeFileWhole(
          `${this.#dir}/tasks.json`,
          JSON.stringify({
            bootId: this.#bootId,
            tasks: Object.fromEntries(this.#tasks),
            removals: [...this.#removals],
          }),
        );
      const latest = this.#latestAssignment;
      if (isCopyDue && latest !== null) {
        await this.#configs.save(latest.tasks);
        await (waiters.length > 0 ? writeFileDurable : writeFileWhole)(
          `${this.#dir}/objects.json`,
          JSON.stringify({ ...ownObjects(latest), bootId: this.#bootId }),
        );
        await this.#configs.removeUnused(latest.tasks);
        if ((latest.nodes?.length ?? 0) > 0) this.#clusterCopy.save(withoutPasswords(latest));
      }
    } catch (error) {
      // A full disk must not prevent containers from being started and stopped; the files on disk are
      // then outdated.
      this.#log.error('agent.memory-not-saved', { error: String(error) });
      if (waiters.length > 0) await removeFile(`${this.#dir}/objects.json`).catch(() => undefined);
    }
    for (const resolve of waiters) resolve();
  }
}

/** Spares the disk while other nodes keep changing. */
const copyRestMs = 1_000;

function withoutPasswords({ sections: _, routed = [], ...objects }: FollowedObjects): ClusterObjects {
  return {
    ...objects,
    routed: routed.map((one) => (one.logins === undefined ? one : { ...one, logins: {} })),
  };
}

const removalsMax = 1_000;
/** Replaces the content of a secret in the file. */
const apart = '';

/** Without the content of secrets, and without the rest of the cluster. */
function ownObjects({
  services: _,
  nodes: __,
  remoteTasks: ___,
  routed: ____,
  sections: _____,
  ...assignment
}: FollowedObjects): object {
  return {
    ...assignment,
    tasks: withoutContent(
      assignment.tasks.map((one) =>
        one.secrets.length === 0
          ? one
          : { ...one, secrets: one.secrets.map((secret) => ({ ...secret, dataBase64: apart })) },
      ),
    ),
  };
}

/** NOTE: version 0.1.0 did not save which cluster an assignment came from. */
function withAuthority(assignment: SavedObjects | null): FollowedObjects | null {
  return assignment === null
    ? null
    : {
        ...assignment,
        authority: assignment.authority ?? nobody,
      };
}

/** null if the content of a secret is missing: an incomplete assignment must not be applied. */
function withSecrets(
  assignment: FollowedObjects | null,
  contents: ReadonlyMap<string, string>,
  log: Log,
): FollowedObjects | null {
  if (assignment === null) return null;
  const missing = assignment.tasks
    .flatMap((one) => one.secrets)
    .find((secret) => !contents.has(secret.id));
  if (missing !== undefined) {
    log.warn('agent.memory-incomplete', { code: 'AGENT_SECRETS_NOT_KEPT', secret: missing.name });
    return null;
  }
  return {
    ...assignment,
    tasks: assignment.tasks.map((one) => ({
      ...one,
      secrets: one.secrets.map((secret) => ({
        ...secret,
        dataBase64: contents.get(secret.id) ?? secret.dataBase64,
      })),
    })),
  };
}

/** A file that can't be read or parsed counts as missing. */
async function readSaved<T>(
  shape: Shape<T>,
  path: string,
  { log, revive }: { readonly log: Log; readonly revive: (key: string, value: unknown) => unknown },
): Promise<T | null> {
  // The daemon may have been killed in `replaceVolatileSync`.
  const text = (await readTextIfThere(path)) ?? (await readTextIfThere(`${path}.new`));
  if (text === null) return null;
  const saved = parseJsonText(
    shape,
    text,
    path,
    text.includes('"dataBase64":null') ? revive : undefined,
  );
  if (saved.kind === 'parsed') return saved.value;
  log.warn('agent.memory-unreadable', { error: problemsText(saved.problems) });
  return null;
}

type SavedObjects = NodeObjects &
  Pick<FollowedObjects, 'unnamedIds'> & { readonly authority?: Authority };
const followedShape = struct<SavedObjects>({
  ...nodeObjectsFields,
  authority: optional(authorityShape),
  unnamedIds: optional(listOf(text)),
});
const clusterShape = struct<ClusterObjects>({
  services: nodeObjectsFields.services,
  nodes: nodeObjectsFields.nodes,
  remoteTasks: nodeObjectsFields.remoteTasks,
  routed: nodeObjectsFields.routed,
  sections: optional(listOf(savedSectionShape)),
});
const formerShape = struct<FormerObjects>({
  ...nodeObjectsFields,
  authority: authorityShape,
  unnamedIds: optional(listOf(text)),
  bootId: text,
});
const tasksShape = object({
  bootId: text,
  tasks: mapOf(
    struct<TaskMemory>({
      fulfilled: nullable(taskDesiredShape),
      restartCountDone: integer,
      restarts: integer,
      hasGivenUp: flag,
      wasUnhealthy: optional(flag),
      preStartsDone: optional(integer),
      isPostStartDue: optional(flag),
      stop: optional(struct<NonNullable<TaskMemory['stop']>>({ runStartedMs: number, killMs: number })),
      stopFailure: optional(
        struct<NonNullable<TaskMemory['stopFailure']>>({ timeMs: number, message: text }),
      ),
      lastFailure: optional(failedRunShape),
      healthyRunMs: optional(number),
      history: struct<TaskMemory['history']>({ attempts: integer, shortRuns: integer }),
    }),
  ),
  removals: optional(listOf(text)),
});
