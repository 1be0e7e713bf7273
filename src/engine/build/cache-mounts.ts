import { createHash } from 'node:crypto';
import type { PlannedMount } from '../../model/build-plan.ts';
import { statFileSync, makeDirExact, ownerAndMode, touchFileSync } from '../../os/sync-files.ts';
import type { BuildStore } from './build-store.ts';

type CacheMount = Extract<PlannedMount, { kind: 'cache' }>;

/** The directories of `RUN --mount=type=cache`, and which steps are using them. */
export type CacheMounts = {
  /** Waits if it is locked. `isNew`: it is empty, and may be filled. `release` ends the use. */
  readonly take: (
    mount: CacheMount,
    signal: AbortSignal,
    scope?: string,
  ) => Promise<{ readonly path: string; readonly isNew: boolean; readonly release: () => void }>;
  readonly list: () => Promise<readonly { readonly name: string; readonly usedMs: number }[]>;
  /** Returns false if a step is using it. */
  readonly remove: (name: string) => Promise<boolean>;
};

export function createCacheMounts(store: BuildStore): CacheMounts {
  const users = new Map<string, number>();
  const waiting = new Map<string, (() => void)[]>();
  const nameOf = ({ id, from, source }: CacheMount, count: number, scope?: string): string =>
    `${createHash('sha256')
      .update(
        JSON.stringify([
          id,
          from.kind === 'scratch' ? '' : from,
          source,
          ...(scope === undefined ? [] : [scope]),
        ]),
      )
      .digest('hex')
      .slice(0, 32)}-${count}`;

  const take = (
    mount: CacheMount,
    name: string,
  ): { readonly path: string; readonly isNew: boolean; readonly release: () => void } => {
    users.set(name, (users.get(name) ?? 0) + 1);
    const path = store.cacheDir(name);
    const isNew = ownerAndMode(path) === null;
    if (!isNew) touchFileSync(path);
    if (isNew) makeDirExact(path, mount.mode, { uid: mount.uid, gid: mount.gid });
    let isHeld = true;
    const release = (): void => {
      if (!isHeld) return;
      isHeld = false;
      users.set(name, (users.get(name) ?? 1) - 1);
      waiting.get(name)?.shift()?.();
    };
    return { path, isNew, release };
  };

  return {
    list: async () =>
      (await store.cacheNames()).map((name) => ({
        name,
        usedMs: statFileSync(store.cacheDir(name))?.modifiedMs ?? 0,
      })),
    remove: async (name) => {
      if ((users.get(name) ?? 0) > 0) return false;
      await store.removeCache(name);
      return true;
    },
    take: async (mount, signal, scope) => {
      if (mount.sharing === 'private') {
        let count = 0;
        while ((users.get(nameOf(mount, count, scope)) ?? 0) > 0) count += 1;
        return take(mount, nameOf(mount, count, scope));
      }
      const name = nameOf(mount, 0, scope);
      while (mount.sharing === 'locked' && (users.get(name) ?? 0) > 0) {
        signal.throwIfAborted();
        await new Promise<void>((resolve) => {
          waiting.set(name, [...(waiting.get(name) ?? []), resolve]);
          signal.addEventListener('abort', () => resolve(), { once: true });
        });
      }
      signal.throwIfAborted();
      return take(mount, name);
    },
  };
}
