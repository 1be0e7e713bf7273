import { dirname } from 'node:path';
import { isWithin } from '../base/absolute-path.ts';
import { limits } from '../base/limits.ts';
import type { Log } from '../base/log.ts';
import { type DeployedFiles, deployedFilesOf } from '../cluster/lower/project-files.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { pathsOf } from '../model/data/mount-kinds.ts';
import { filledPathOf } from '../model/data/file-keys.ts';
import { guardOwnDir } from '../os/paths/own-dir.ts';
import { listDir, removeTree } from '../os/files.ts';
import { joinParts, unpackedPath, unpackFiles } from '../os/packed-files.ts';

/** Asks the leader to copy contents of an application's files to this node, by their digests. */
export type RequestContents = (projectName: string, digests: readonly string[]) => Promise<void>;

/**
 * The project files that were deployed to this node, one directory for each content. Containers mount them
 * read-only, so several can share one.
 */
export class ProjectFiles {
  readonly #dir: string;
  readonly #containers: Pick<Engine['containers'], 'list' | 'spec'>;
  readonly #log: Log;
  readonly #requestContents: RequestContents | undefined;
  readonly #unpacking = new Map<string, Promise<void>>();

  constructor(options: {
    readonly dir: string;
    readonly containers: Pick<Engine['containers'], 'list' | 'spec'>;
    readonly log: Log;
    readonly requestContents?: RequestContents | undefined;
  }) {
    this.#dir = options.dir;
    this.#containers = options.containers;
    this.#log = options.log;
    this.#requestContents = options.requestContents;
  }

  pathOf(digest: string): string {
    return unpackedPath(`${this.#dir}/${digest}`);
  }

  /** Before a container of this task exists: guards the application's directory, and unpacks what it mounts. */
  async provide(assigned: AssignedTask): Promise<void> {
    const { ownDir } = assigned.service;
    if (ownDir !== undefined && pathsOf(assigned.spec ?? {}).some((one) => isWithin(ownDir, one)))
      guardOwnDir(ownDir);
    const copies = deployedFilesOf(assigned).filter(({ key }) => filledPathOf(key) === null);
    await Promise.all(copies.map((one) => this.#unpack(one, assigned)));
  }

  /** Fills a container's writable paths right before it starts, because a leader of version 0.5 places no files. */
  async fillForOlderLeader(assigned: AssignedTask): Promise<void> {
    if (assigned.service.hasPlacedFiles === true) return;
    const { projectName } = assigned.task;
    for (const files of deployedFilesOf(assigned)) {
      const path = filledPathOf(files.key);
      if (path === null) continue;
      await this.#unpack(files, assigned);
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

  #unpack({ digest, parts }: DeployedFiles, { task }: AssignedTask): Promise<void> {
    const archive = (): Uint8Array => joinParts(parts.map((one) => one.dataBase64));
    const known = this.#unpacking.get(digest);
    if (known !== undefined) return known;
    const unpacking = unpackFiles(`${this.#dir}/${digest}`, {
      digest,
      archive,
      bytesMax: limits.deployedFilesUnpackedMax,
      fromList: (text, path) => this.#copyListed(task.projectName, text, path),
    }).finally(() => this.#unpacking.delete(digest));
    this.#unpacking.set(digest, unpacking);
    return unpacking;
  }

  async #copyListed(projectName: string, text: string, path: string): Promise<void> {
    const { contentsOf, parseFileList } = await import('../model/data/file-list.ts');
    const { FileContents } = await import('../os/paths/file-contents.ts');
    const { entries } = parseFileList(text);
    const contents = new FileContents(dirname(this.#dir), projectName);
    const missing = contents.missing(contentsOf(entries));
    if (missing.length > 0) await this.#requestContents?.(projectName, missing);
    await contents.createCopy(path, entries);
  }
}
