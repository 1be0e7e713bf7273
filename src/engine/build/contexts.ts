import type { Writable } from 'node:stream';
import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import { randomHexId } from '../../base/ids.ts';
import { limits } from '../../base/limits.ts';
import type { Random } from '../../base/random.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { openGrowing, removeTree, renamePath } from '../../os/files.ts';
import { isTarHeader, tarBlockBytes } from '../../os/tar-header.ts';
import type { ProxySettings } from '../../os/outbound/proxy-rules.ts';
import type { BuildStore } from './build-store.ts';
import { fetchGit } from './fetch-git.ts';
import { fetchUrl } from './fetch-source.ts';
import { startFileProcess } from './file-process.ts';
import { explainFullDisk } from './full-disk.ts';
import { inflaterFor } from './inflater.ts';
import type { SpaceGuard } from './space-guard.ts';

/** The files of a context: an uploaded archive, or the directory of a repository. */
export type ContextFiles = {
  readonly from: 'archive' | 'disk';
  readonly path: string;
  /** Files that steps don't see. */ readonly hidden?: readonly string[];
};

/** The contexts of builds, stored from their arrival until their build has finished. */
export type Contexts = {
  /**
   * Stores an archive, compressed or not. `listing`: the ID of the listing whose build waits for it.
   * Errors: ENGINE_BUILD_LIMIT, ENGINE_BUILD_TOOL, ENGINE_BUILD_FILES.
   */
  readonly receive: (content: AsyncIterable<Uint8Array>, listing?: string) => Promise<string>;
  /** Resolves when the next archive for a listing has arrived. That is released together with the listing. */
  readonly filesOfListing: (id: string, waiter: Waiter) => Promise<ContextFiles>;
  /**
   * Downloads a repository, or the archive at a URL. A file that is not an archive is a Dockerfile: `text`.
   */
  readonly fetch: (
    source: {
      readonly kind: 'git' | 'url';
      readonly url: string;
      readonly keepGitDir: boolean;
    },
    options: { readonly signal: AbortSignal; readonly sshSocket: string | null },
  ) => Promise<{ readonly id: string; readonly text: string | null }>;
  /** null if the file does not exist. */
  readonly readText: (id: string, path: string) => Promise<string | null>;
  readonly files: (id: string) => ContextFiles;
  readonly hide: (id: string, paths: readonly string[]) => void;
  readonly release: (ids: readonly string[]) => Promise<void>;
  /** Names in the work directory that a future build needs. */
  readonly waiting: () => ReadonlySet<string>;
};

/** A build that waits for files. `onArrival`: more of the archive at this path has arrived. */
type Waiter = { readonly signal: AbortSignal; readonly onArrival: (path: string) => void };

/** Contexts that no build has used by then are removed. */
const waitMsMax = 60 * 60 * 1000;
const pieceBytes = 256 * 1024;
const growthBytes = 1024 * 1024;

export function createContexts({
  store,
  random,
  clock,
  proxies,
  guard,
  onArrival,
  onFailure,
}: {
  readonly store: BuildStore;
  readonly random: Random;
  readonly clock: Clock;
  readonly proxies: ProxySettings | undefined;
  readonly guard: () => Promise<SpaceGuard>;
  /** More of the archive at this path has arrived: its build will follow. */
  readonly onArrival: (path: string) => void;
  /** The arrival failed, and nothing may hold what is there of the archive: the disk may be full. */
  readonly onFailure: () => void;
}): Contexts {
  const known = new Map<string, ContextFiles & { readonly sinceMs: number }>();
  const keep = (id: string, files: ContextFiles): string => {
    known.set(id, { ...files, sinceMs: clock.monotonicMs() });
    return id;
  };
  const files = (id: string): ContextFiles => {
    const found = known.get(id);
    if (found === undefined) throw contextGone();
    return found;
  };
  /** By the IDs of listings. */
  const waiters = new Map<string, Waiter & PromiseWithResolvers<ContextFiles>>();
  const laterIds = new Map<string, readonly string[]>();
  const release = async (ids: readonly string[]): Promise<void> => {
    const all = ids.flatMap((id) => [id, ...(laterIds.get(id) ?? [])]);
    for (const id of ids) laterIds.delete(id);
    for (const id of all) if (known.delete(id)) await removeTree(store.workDir(id));
  };
  /** A context that did not arrive completely leaves nothing. */
  const arrive = async <T>(
    work: (id: string, path: string, space: SpaceGuard) => Promise<T>,
  ): Promise<T> => {
    using space = await guard();
    const id = randomHexId(random);
    const path = store.workDir(id);
    // NOTE: registered from the start, so that the end of another build does not remove it.
    keep(id, { from: 'disk', path });
    try {
      return await work(id, path, space);
    } catch (error) {
      known.delete(id);
      onFailure();
      for (const left of [path, plainPath(path)]) await removeTree(left);
      throw space.signal.reason ?? error;
    }
  };
  const receive = (content: AsyncIterable<Uint8Array>, onGrown: Waiter['onArrival']): Promise<string> =>
    arrive(async (id, path, space) => {
      await save(content, { path, space }, () => onGrown(path));
      if (await unpacked(path, space)) return keep(id, { from: 'archive', path });
      throw new AppError({
        code: 'ENGINE_BUILD_FILES',
        message: 'the build context is not an archive',
      });
    });
  return {
    files,
    release,
    hide: (id, hidden) => void keep(id, { ...files(id), hidden }),
    receive: async (content, listing) => {
      if (listing === undefined) return await receive(content, onArrival);
      const waiter = waiters.get(listing);
      if (waiter === undefined) throw contextGone();
      waiters.delete(listing);
      const arrival = receive(content, waiter.onArrival);
      arrival.catch(waiter.reject);
      const id = await arrival;
      waiter.resolve(files(id));
      if (waiter.signal.aborted) await release([id]);
      else laterIds.set(listing, [...(laterIds.get(listing) ?? []), id]);
      return id;
    },
    filesOfListing: async (id, waiter) => {
      const { signal } = waiter;
      signal.throwIfAborted();
      const arrival = Promise.withResolvers<ContextFiles>();
      const abort = (): void => arrival.reject(signal.reason);
      waiters.set(id, { ...waiter, ...arrival });
      signal.addEventListener('abort', abort);
      try {
        return await arrival.promise;
      } finally {
        signal.removeEventListener('abort', abort);
        waiters.delete(id);
      }
    },
    fetch: async ({ kind, url, keepGitDir }, { signal: canceled, sshSocket }) =>
      await arrive(async (id, dir, space) => {
        const signal = AbortSignal.any([canceled, space.signal]);
        if (kind === 'git') {
          const source = { url, checksum: null, keepGitDir };
          const path = await fetchGit(source, { dir, signal, sshSocket, proxies });
          return { id: keep(id, { from: 'disk', path }), text: null };
        }
        const { path } = await fetchUrl({ url, checksum: null }, { dir, proxies, signal });
        keep(id, { from: 'archive', path });
        const text = (await unpacked(path, space))
          ? null
          : new TextDecoder().decode(headOf(path, limits.dockerfileCharsMax));
        return { id, text };
      }),
    readText: async (id, path) => {
      const process = startFileProcess();
      try {
        await process.ask({ kind: 'open', tree: id, ...files(id) });
        return (await process.ask({ kind: 'read', tree: id, path })).text;
      } finally {
        process.close();
      }
    },
    waiting: () =>
      new Set(
        [...known].filter(([, one]) => clock.monotonicMs() - one.sinceMs < waitMsMax).map(([id]) => id),
      ),
  };
}

function contextGone(): AppError {
  return new AppError({
    code: 'ENGINE_BUILD_FILES',
    message: 'the build context no longer exists',
    hint: 'run the build again',
  });
}

/** `onGrown` is called at the beginning, and then for each megabyte. */
async function save(
  content: AsyncIterable<Uint8Array>,
  { path, space }: { readonly path: string; readonly space: SpaceGuard },
  onGrown: () => void = () => undefined,
): Promise<void> {
  const file = await openGrowing(path);
  let reportedBytes = 0;
  try {
    onGrown();
    for await (const chunk of content) {
      await file.write(chunk);
      if (file.sizeBytes() - reportedBytes >= growthBytes) {
        reportedBytes = file.sizeBytes();
        onGrown();
        await space.check();
      }
      if (file.sizeBytes() > limits.layerBytesMax)
        throw new AppError({
          code: 'ENGINE_BUILD_LIMIT',
          message: `the build context has more than ${limits.layerBytesMax} bytes`,
          hint: 'exclude directories with a .dockerignore',
        });
    }
  } catch (error) {
    throw explainFullDisk(error);
  } finally {
    await file.close();
  }
}

function plainPath(path: string): string {
  return `${path}.plain`;
}

/** Decompresses an archive in place. Returns whether it is one. */
async function unpacked(path: string, space: SpaceGuard): Promise<boolean> {
  const inflater = inflaterFor(headOf(path, tarBlockBytes));
  if (inflater !== null) {
    const { input } = inflater;
    copyFile(path, input).catch((error: unknown) =>
      input.destroy(error instanceof Error ? error : new Error(String(error))),
    );
    await removeTree(plainPath(path));
    await save(inflater.output, { path: plainPath(path), space });
    await inflater.ended;
    await renamePath(plainPath(path), path);
  }
  const head = headOf(path, tarBlockBytes);
  return isTarHeader(head) || head.every((byte) => byte === 0);
}

async function copyFile(path: string, input: Writable): Promise<void> {
  const fd = fdFiles.openRead(path);
  try {
    for (let at = 0; !input.destroyed;) {
      const piece = Buffer.allocUnsafe(pieceBytes);
      const count = fdFiles.read(fd, piece, at);
      if (count === 0) break;
      at += count;
      if (!input.write(piece.subarray(0, count)))
        await new Promise((resolve) => input.once('drain', resolve).once('close', resolve));
    }
    input.end();
  } finally {
    fdFiles.close(fd);
  }
}

function headOf(path: string, bytesMax: number): Buffer {
  const fd = fdFiles.openRead(path);
  try {
    const head = Buffer.alloc(bytesMax);
    return head.subarray(0, fdFiles.read(fd, head, 0));
  } finally {
    fdFiles.close(fd);
  }
}
