import { dirname } from 'node:path';
import { isWithin } from '../base/absolute-path.ts';
import { bytesFromBase64 } from '../base/base64.ts';
import { limits } from '../base/limits.ts';
import type { Log } from '../base/log.ts';
import { type DeployedFiles, deployedFilesOf } from '../cluster/lower/project-files.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { pathsOf } from '../model/data/mount-kinds.ts';
import { filledPathOf } from '../model/data/sent-files.ts';
import { guardOwnDir } from '../os/paths/own-dir.ts';
import { listDir, removeTree } from '../os/files.ts';
import { unpackedPath, unpackFiles } from '../os/packed-files.ts';

/**
 * The project files that were deployed to this node, one directory for each content. Containers mount them
 * read-only, so several can share one.
 */
export class ProjectFiles {
  readonly #dir: string;
  readonly #containers: Pick<Engine['containers'], 'list' | 'spec'>;
  readonly #log: Log;
  readonly #unpacking = new Map<string, Promise<void>>();

  constructor(options: {
    readonly dir: string;
    readonly containers: Pick<Engine['containers'], 'list' | 'spec'>;
    readonly log: Log;
  }) {
    this.#dir = options.dir;
    this.#containers = options.containers;
    this.#log = options.log;
  }

  pathOf(digest: string): string {
    return unpackedPath(`${this.#dir}/${digest}`);
  }

  /** Before a container of this task exists: guards the application's directory, and unpacks what it mounts. */
  async provide(assigned: AssignedTask): Promise<void> {
    const { ownDir } = assigned.service;
    if (ownDir !== undefined && pathsOf(assigned.spec ?? {}).some((one) => isWithin(ownDir, one)))
      guardOwnDir(ownDir);
    await Promise.all(deployedFilesOf(assigned).map((one) => this.#unpack(one)));
  }

  /**
   * Right before a start: gives the task's writable paths the files of its version. So a rollback brings back the
   * former files, and a container that is still waiting changes nothing.
   */
  async fill(assigned: AssignedTask): Promise<void> {
    const { projectName } = assigned.task;
    for (const files of deployedFilesOf(assigned)) {
      const path = filledPathOf(files.key);
      if (path === null) continue;
      await this.#unpack(files);
      const top = this.pathOf(files.digest);
      const { receiveUnpacked } = await import('./receive-files.ts');
      const { differing } = await receiveUnpacked(dirname(this.#dir), { projectName, path, top });
      if (differing.length > 0) this.#log.warn('agent.files-kept', { path, count: differing.length });
    }
  }

  /** Removes what neither a container nor one of these tasks uses. */
  async removeUnused(tasks: readonly AssignedTask[]): Promise<void> {
    const names = await listDir(this.#dir).catch(() => []);
    if (names.length === 0) return;
    const used = new Set([
      ...this.#unpacking.keys(),
      ...tasks.flatMap((one) => deployedFilesOf(one).map(({ digest }) => digest)),
    ]);
    const mounted = new Set(
      this.#containers
        .list()
        .flatMap(({ id }) => this.#containers.spec(id)?.mounts ?? [])
        .map((mount) => (mount.kind === 'bind' ? mount.source : '')),
    );
    const unused = names.filter(
      (name) => !used.has(name.split('.')[0] ?? '') && !mounted.has(this.pathOf(name)),
    );
    for (const name of unused) {
      this.#log.info('agent.files-removed', { digest: name });
      await removeTree(`${this.#dir}/${name}`);
    }
  }

  #unpack({ digest, parts }: DeployedFiles): Promise<void> {
    const archive = (): Uint8Array => Buffer.concat(parts.map((one) => bytesFromBase64(one.dataBase64)));
    const known = this.#unpacking.get(digest);
    if (known !== undefined) return known;
    const unpacking = unpackFiles(`${this.#dir}/${digest}`, {
      digest,
      archive,
      bytesMax: limits.deployedFilesUnpackedMax,
    }).finally(() => this.#unpacking.delete(digest));
    this.#unpacking.set(digest, unpacking);
    return unpacking;
  }
}
