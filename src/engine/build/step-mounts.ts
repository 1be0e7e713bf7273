import { join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { randomHexId } from '../../base/ids.ts';
import type { PlannedMount } from '../../model/build-plan.ts';
import type { ContainerMount, InjectedFile } from '../../model/container-spec.ts';
import { removeTree } from '../../os/files.ts';
import { makeDirExact } from '../../os/sync-files.ts';
import { closeRootfs, openRootfs, realPath, TargetError } from '../../os/rootfs.ts';
import type { RunOptions } from './run-options.ts';
import { openSshRelay } from './ssh-relay.ts';

/** The `--mount` flags of a RUN, prepared for its container. */
export type StepMounts = {
  readonly mounts: readonly ContainerMount[];
  readonly files: readonly InjectedFile[];
  readonly env: readonly string[];
  readonly secretEnv: Readonly<Record<string, string>>;
  /** Mount points that may not exist in the image. */
  readonly targets: readonly string[];
  readonly close: () => Promise<void>;
};

type Opened = Partial<Omit<StepMounts, 'close' | 'targets'>> & {
  readonly target?: string | null;
  readonly close?: () => Promise<void>;
};

/** Errors: ENGINE_BUILD_SECRET for a missing required secret, ENGINE_BUILD_FILES. */
export async function openMounts(options: RunOptions, signal: AbortSignal): Promise<StepMounts> {
  const opened: Opened[] = [];
  const close = async (): Promise<void> => {
    for (const one of opened) await one.close?.();
  };
  // If two mounts have the same target, the later one wins.
  const mountPoints = options.step.mounts.map((one) => one.target);
  try {
    for (const [index, mount] of options.step.mounts.entries())
      if (
        mount.target === null ||
        mount.target === '' ||
        mountPoints.lastIndexOf(mount.target) === index
      )
        opened.push(await open(mount, index, options, signal));
  } catch (error) {
    await close();
    throw error;
  }
  return {
    mounts: opened.flatMap((one) => one.mounts ?? []),
    files: opened.flatMap((one) => one.files ?? []),
    env: opened.flatMap((one) => one.env ?? []),
    secretEnv: Object.assign({}, ...opened.map((one) => one.secretEnv ?? {})),
    targets: opened
      .flatMap((one) => one.target ?? [])
      .filter((target) => !/^\/(dev|proc|sys)(\/|$)/.test(target)),
    close,
  };
}

async function open(
  mount: PlannedMount,
  index: number,
  options: RunOptions,
  signal: AbortSignal,
): Promise<Opened> {
  switch (mount.kind) {
    case 'tmpfs':
      return {
        target: mount.target,
        mounts: [
          {
            kind: 'tmpfs',
            target: mount.target,
            sizeBytes: mount.sizeBytes,
            mode: null,
            options: ['exec'],
          },
        ],
      };
    case 'secret':
      return openSecret(mount, options);
    case 'ssh':
      return await openSsh(mount, index, options);
    case 'bind': {
      const { path, close } = await sourcePath(mount.from, mount.source, options);
      return { target: mount.target, mounts: [bind(path, mount.target, mount.readOnly)], close };
    }
    case 'cache': {
      const { path, isNew, release } = await options.caches.take(
        mount,
        signal,
        options.request.cacheScope,
      );
      if (isNew && mount.from.kind !== 'scratch') await fill(mount, path, options);
      return {
        target: mount.target,
        mounts: [bind(path, mount.target, mount.readOnly)],
        close: async () => release(),
      };
    }
  }
}

function bind(source: string, target: string, readOnly: boolean): ContainerMount {
  return {
    kind: 'bind',
    source,
    target,
    readOnly,
    propagation: 'rprivate',
    createHostPath: false,
    isRecursive: false,
  };
}

/** A file or directory that only this step uses: its changes are discarded. */
async function sourcePath(
  from: Extract<PlannedMount, { kind: 'bind' }>['from'],
  source: string,
  { sourceOf, files, store, random }: RunOptions,
): Promise<{ readonly path: string; readonly close: () => Promise<void> }> {
  const found = await sourceOf(from);
  if ('root' in found) return { path: pathInside(found.root, source), close: async () => undefined };
  const dir = store.workDir(randomHexId(random));
  makeDirExact(dir, 0o755);
  const { isFolder } = await files.ask({ kind: 'extract', tree: found.tree, path: source, target: dir });
  return { path: isFolder ? dir : join(dir, 'file'), close: async () => await removeTree(dir) };
}

function pathInside(rootPath: string, path: string): string {
  const root = openRootfs(rootPath);
  try {
    return join(rootPath, realPath(root, path.replace(/^\/+/, '')));
  } catch (error) {
    if (error instanceof TargetError)
      throw new AppError({ code: 'ENGINE_BUILD_FILES', message: `"${path}": not found` });
    throw error;
  } finally {
    closeRootfs(root);
  }
}

async function fill(
  mount: Extract<PlannedMount, { kind: 'cache' }>,
  target: string,
  { files, sourceOf }: RunOptions,
): Promise<void> {
  const found = await sourceOf(mount.from);
  const tree = 'tree' in found ? found.tree : found.root;
  if ('root' in found) await files.ask({ kind: 'open', tree, from: 'disk', path: found.root });
  await files.ask({ kind: 'extract', tree, path: mount.source, target });
}

function openSecret(
  { id, target, variable, isRequired, mode, uid, gid }: Extract<PlannedMount, { kind: 'secret' }>,
  { request }: RunOptions,
): Opened {
  const content = request.secrets.get(id);
  if (content === undefined) {
    if (isRequired)
      throw new AppError({
        code: 'ENGINE_BUILD_SECRET',
        message: `secret ${id}: not found`,
        hint: `pass it with --secret id=${id},src=FILE or id=${id},env=NAME`,
      });
    return {};
  }
  return {
    target,
    files: target === null ? [] : [{ target, content, uid, gid, mode, isSecret: true, readOnly: true }],
    secretEnv: variable === null ? {} : { [variable]: Buffer.from(content).toString('utf8') },
  };
}

async function openSsh(
  { id, target, isRequired, uid, gid, mode }: Extract<PlannedMount, { kind: 'ssh' }>,
  index: number,
  { request, store, random }: RunOptions,
): Promise<Opened> {
  const path = target === '' ? `/run/buildkit/ssh_agent.${index}` : target;
  const socket = request.sshSockets.get(id);
  const env = [`SSH_AUTH_SOCK=${path}`];
  if (socket !== undefined) {
    const relay = await openSshRelay(socket, store.workDir(randomHexId(random)), { uid, gid, mode });
    return { target: path, env, mounts: [bind(relay.path, path, false)], close: relay.close };
  }
  if (isRequired)
    throw new AppError({
      code: 'ENGINE_BUILD_SECRET',
      message: `no SSH agent was provided for ${id}`,
      hint: `pass it with --ssh ${id}`,
    });
  return { env };
}
