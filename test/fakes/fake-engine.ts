import { AppError } from '../../src/base/app-error.ts';
import type { Clock } from '../../src/base/clock.ts';
import {
  type ContainerEvent,
  type ContainerInfo,
  type HealthState,
  type ImageConfig,
  type ImageInfo,
  isUp,
  type LogLine,
  type VolumeInfo,
} from '../../src/model/container.ts';
import type { ContainerMount, ContainerSpec } from '../../src/model/container-spec.ts';
import { familiar, fakeImages } from './fake-images.ts';
import type { Containers, Engine, ExecOptions, ExecSession, Volumes } from '../../src/engine/engine.ts';
import { anonymousLabel, slotLabel, targetLabel } from '../../src/engine/volume/local-volumes.ts';

/**
 * An engine in memory that passes the same contract tests as the real one, with functions to trigger events.
 */
export type FakeEngine = Engine & {
  readonly addImage: (reference: string, config?: Partial<ImageConfig>) => ImageInfo;
  /** Ends the process of a running container. */
  readonly exit: (id: string, exitCode: number, oomKilled?: boolean) => void;
  readonly setHealth: (id: string, health: HealthState) => void;
  readonly writeLog: (id: string, stream: 'stdout' | 'stderr', text: string) => void;
  /** The next call with this name fails with the error. */
  readonly failNext: (call: 'pull' | 'create' | 'start' | 'stop' | 'remove', error: AppError) => void;
  /** Out: puts the containers back as a boot would find them, and the volumes that were removed since. */
  readonly snapshot: () => () => void;
  /** The calls in order: `create name`, `start name` … */
  readonly calls: readonly string[];
};

type Row = {
  spec: ContainerSpec;
  info: ContainerInfo;
  /** Lines, and the starts of all runs but the first. */
  logs: (LogLine | { readonly nextRunMs: number })[];
  anonymous: readonly string[];
  /** Those of its spec, then the volumes of its image. */
  mounts: readonly ContainerMount[];
  waiters: (() => void)[];
};

const imageVolume = {
  kind: 'volume',
  volumeName: '',
  readOnly: false,
  noCopy: false,
  subpath: null,
} as const;

export function fakeEngine(options: {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly dataRoot?: string;
  readonly pullable?: readonly string[];
  readonly registry?: ReadonlyMap<string, ImageInfo>;
  readonly onExec?: (
    id: string,
    options: ExecOptions,
  ) => { readonly stdout: string; readonly code: number };
}): FakeEngine {
  const { dataRoot = '/fake' } = options;
  const rows = new Map<string, Row>();
  const volumes = new Map<string, VolumeInfo>();
  const listeners = new Set<(event: ContainerEvent) => void>();
  const failures = new Map<string, AppError>();
  const calls: string[] = [];
  let nextPid = 1000;
  const now = (): number => options.clock.nowMs();
  const emit = (event: ContainerEvent): void => listeners.forEach((listener) => listener(event));
  const failIfAsked = (call: string): void => {
    const error = failures.get(call);
    failures.delete(call);
    if (error !== undefined) throw error;
  };
  const row = (id: string): Row => {
    const found = rows.get(id);
    if (found === undefined)
      throw new AppError({
        code: 'ENGINE_CONTAINER_UNKNOWN',
        message: `there is no container ${id.slice(0, 12)}`,
      });
    return found;
  };
  const usersOf = (name: string): string[] =>
    [...rows.values()]
      .filter((one) => one.mounts.some((mount) => mount.kind === 'volume' && mount.volumeName === name))
      .map((one) => one.spec.name);
  const end = (id: string, exitCode: number, oomKilled: boolean): void => {
    const one = row(id);
    if (!isUp(one.info)) return;
    one.info = { ...one.info, state: 'exited', pid: null, exitCode, oomKilled, finishedMs: now() };
    emit({ kind: 'exited', containerId: id, timeMs: now(), exitCode, oomKilled });
    one.waiters.splice(0).forEach((done) => done());
  };
  const makeVolume = (
    name: string,
    labels: Readonly<Record<string, string>> = {},
    driverOptions: Readonly<Record<string, string>> = {},
  ): VolumeInfo => {
    const made = volumes.get(name) ?? {
      name,
      mountpoint: `${dataRoot}/volumes/${name}/_data`,
      labels,
      options: driverOptions,
      createdMs: now(),
    };
    volumes.set(name, made);
    return made;
  };
  /** The one that the slot's previous container has left at this target, or a new one. */
  const anonymousVolume = (name: string, slot: string | undefined, target: string): string => {
    const left = [...volumes.values()].findLast(
      (one) =>
        slot !== undefined &&
        one.labels[slotLabel] === slot &&
        one.labels[targetLabel] === target &&
        usersOf(one.name).length === 0,
    );
    const labels = slot === undefined ? {} : { [slotLabel]: slot, [targetLabel]: target };
    return (left ?? makeVolume(name, { [anonymousLabel]: '', ...labels })).name;
  };

  const store = fakeImages({
    nowMs: now,
    pullable: options.pullable ?? [],
    registry: options.registry ?? new Map(),
    isUsed: (tag) => [...rows.values()].some((one) => familiar(one.spec.image) === tag),
    calls,
    failIfAsked,
  });

  const containers: Containers = {
    create: async (id, wanted) => {
      calls.push(`create ${wanted.name}`);
      const existing = rows.get(id);
      if (existing !== undefined) return existing.info;
      failIfAsked('create');
      if (!/^[0-9a-f]{64}$/.test(id))
        throw new AppError({ code: 'ENGINE_CONTAINER_SPEC', message: `${id} is no container id` });
      if ([...rows.values()].some((one) => one.spec.name === wanted.name))
        throw new AppError({
          code: 'ENGINE_CONTAINER_NAME',
          message: `the name ${wanted.name} is taken`,
        });
      const image = store.findImage(wanted.imageId ?? wanted.image);
      if (image === undefined)
        throw new AppError({
          code: 'ENGINE_IMAGE_MISSING',
          message: `the image ${wanted.image} is not on this node`,
        });
      const anonymous: string[] = [];
      const ofImage = image.config.volumes
        .filter((target) => !wanted.mounts.some((one) => one.target === target))
        .map((target): ContainerMount => ({ ...imageVolume, target }));
      const mounts = [...wanted.mounts, ...ofImage].map((mount) => {
        if (mount.kind !== 'volume') return mount;
        if (mount.volumeName !== '') return { ...mount, volumeName: makeVolume(mount.volumeName).name };
        const name = `anonymous-${id.slice(0, 8)}-${anonymous.length}`;
        const volumeName = anonymousVolume(name, wanted.labels[slotLabel], mount.target);
        anonymous.push(volumeName);
        return { ...mount, volumeName };
      });
      const info: ContainerInfo = {
        id,
        name: wanted.name,
        image: wanted.image,
        imageId: image.id,
        labels: { ...image.config.labels, ...wanted.labels },
        state: 'created',
        pid: null,
        createdMs: now(),
        startedMs: null,
        finishedMs: null,
        exitCode: null,
        oomKilled: false,
        health: 'none',
        healthLog: [],
        command: [
          ...(wanted.entrypoint ?? image.config.entrypoint),
          ...(wanted.command ?? image.config.cmd),
        ],
        exposedPorts: image.config.exposedPorts,
      };
      const spec = { ...wanted, mounts: mounts.slice(0, wanted.mounts.length) };
      rows.set(id, { spec, info, logs: [], anonymous, mounts, waiters: [] });
      emit({ kind: 'created', containerId: id, timeMs: now() });
      return info;
    },
    launch: async (id) => void row(id),
    addToLog: (id) => void row(id),
    start: async (id) => {
      const one = row(id);
      calls.push(`start ${one.spec.name}`);
      failIfAsked('start');
      if (one.info.state === 'running') return one.info;
      const pid = (nextPid += 1);
      emit({ kind: 'starting', containerId: id, timeMs: now() });
      if (one.info.startedMs !== null) one.logs.push({ nextRunMs: now() });
      const hasProbe = one.spec.healthcheck !== null && one.spec.healthcheck.test.kind !== 'none';
      one.info = {
        ...one.info,
        state: 'running',
        pid,
        startedMs: now(),
        finishedMs: null,
        exitCode: null,
        oomKilled: false,
        health: hasProbe ? 'starting' : 'none',
      };
      emit({ kind: 'started', containerId: id, timeMs: now(), pid });
      return one.info;
    },
    expectStart: () => undefined,
    stop: async (id, stopOptions) => {
      const one = row(id);
      calls.push(`stop ${one.spec.name}`);
      failIfAsked('stop');
      const signal = stopOptions.graceMs === 0 ? 9 : 15;
      if (isUp(one.info)) emit({ kind: 'stopping', containerId: id, timeMs: now(), signal });
      end(id, stopOptions.graceMs === 0 ? 137 : 143, false);
      return one.info;
    },
    setPaused: async (id, isPaused) => {
      const one = row(id);
      if (!isUp(one.info))
        throw new AppError({
          code: 'ENGINE_CONTAINER_NOT_RUNNING',
          message: `container ${one.spec.name} is not running`,
        });
      one.info = { ...one.info, state: isPaused ? 'paused' : 'running' };
      return one.info;
    },
    renewLeases: () => undefined,
    whileFrozen: async (ids, _, work) => {
      calls.push(`freeze ${ids.map((id) => row(id).spec.name).join(' ')}`);
      const timeMs = now();
      await work(new AbortController().signal);
      return { timeMs, pauseMs: 0 };
    },
    kill: async (id, signal) => {
      const one = row(id);
      calls.push(`kill ${one.spec.name} ${signal}`);
      if (!isUp(one.info))
        throw new AppError({
          code: 'ENGINE_CONTAINER_NOT_RUNNING',
          message: `container ${one.spec.name} is not running`,
        });
      if (/^(?:SIG)?KILL$|^9$/.test(signal)) end(id, 137, false);
    },
    remove: async (id, removeOptions) => {
      const one = rows.get(id);
      if (one === undefined) return;
      calls.push(`remove ${one.spec.name}`);
      failIfAsked('remove');
      if (isUp(one.info) && !removeOptions.force)
        throw new AppError({
          code: 'ENGINE_CONTAINER_RUNNING',
          message: `container ${one.spec.name} runs`,
        });
      end(id, 137, false);
      rows.delete(id);
      if (removeOptions.volumes) one.anonymous.forEach((name) => volumes.delete(name));
      emit({ kind: 'removed', containerId: id, timeMs: now() });
    },
    list: () => [...rows.values()].map((one) => one.info),
    get: (id) => rows.get(id)?.info ?? null,
    spec: (id) => rows.get(id)?.spec ?? null,
    mounts: (id) => rows.get(id)?.mounts ?? [],
    paths: (id) => ({
      log: `/fake/${id}/container.log`,
      injected: { '/etc/hosts': `/fake/${id}/hosts` },
    }),
    onEvent: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    exec: async (id, execOptions) => {
      const one = row(id);
      if (one.info.state !== 'running')
        throw new AppError({
          code: 'ENGINE_CONTAINER_NOT_RUNNING',
          message: `container ${one.spec.name} is not running`,
        });
      return fakeSession(options.onExec?.(id, execOptions) ?? { stdout: '', code: 0 });
    },
    pack: async function* () {
      // It has no files.
    },
    withRoot: () => Promise.reject(new Error('a fake container has no files')),
    user: async (id) => {
      const [uid, gid = 0] = (row(id).spec.user ?? '0').split(':').map((one) => Number(one) || 0);
      return { uid, gid };
    },
    files: async (id) => {
      row(id);
      return {
        facts: (path) => ({ kind: 'missing', sizeBytes: 0, path }),
        pack: () => [],
        unpack: async () => undefined,
        close: () => undefined,
      };
    },
    // The output of a fake command, which ends with the container.
    attach: (id) => {
      const one = row(id);
      const ended = new Promise<number>((resolve) =>
        one.waiters.push(() => resolve(one.info.exitCode ?? 0)),
      );
      return { ...fakeSession({ stdout: '', code: 0 }), exitCode: ended, detach: () => undefined };
    },
    previousLogs: async function* () {},
    logs: async function* (id, logOptions) {
      const one = row(id);
      const { cursor, tailLines } = logOptions;
      let at =
        cursor?.position?.offset ?? (tailLines === null ? 0 : Math.max(0, one.logs.length - tailLines));
      for (;;) {
        const hasEnded = one.info.state !== 'running';
        while (at < one.logs.length) {
          const line = one.logs[at];
          at += 1;
          if (cursor !== undefined) cursor.position = { inode: 0, offset: at };
          if (line !== undefined && 'nextRunMs' in line) logOptions.onNextRun?.(line.nextRunMs);
          else if (
            line !== undefined &&
            (logOptions.sinceMs === null || line.timeMs >= logOptions.sinceMs) &&
            (logOptions.untilMs === null || line.timeMs <= logOptions.untilMs)
          )
            yield line;
        }
        if (cursor !== undefined) cursor.position = { inode: 0, offset: at };
        if (!logOptions.follow || hasEnded || logOptions.signal?.aborted === true) return;
        logOptions.onPresent?.();
        await new Promise<void>((resolve) => {
          one.waiters.push(resolve);
          logOptions.signal?.addEventListener('abort', () => resolve(), { once: true });
        });
      }
    },
    rename: async (id, name) => {
      const one = row(id);
      if ([...rows.values()].some((other) => other !== one && other.spec.name === name))
        throw new AppError({ code: 'ENGINE_CONTAINER_NAME', message: `the name ${name} is taken` });
      const oldName = one.spec.name;
      if (oldName === name) return;
      one.spec = { ...one.spec, name };
      one.info = { ...one.info, name };
      emit({ kind: 'renamed', containerId: id, oldName, timeMs: now() });
    },
    rewriteFile: async (id, target, content) => {
      const one = row(id);
      if (!one.spec.files.some((file) => file.target === target))
        throw new AppError({
          code: 'ENGINE_CONTAINER_SPEC',
          message: `container ${one.spec.name} has no injected file ${target}`,
        });
      one.spec = {
        ...one.spec,
        files: one.spec.files.map((file) => (file.target === target ? { ...file, content } : file)),
      };
    },
    isListening: (id) => rows.get(id)?.info.state === 'running',
    listeningPorts: () => ({ open: [], local: [] }),
    processes: () => [],
    usage: () => null,
    memory: () => ({ heldBytes: 0, limitBytes: 1e9 }),
    isServing: (id) => rows.get(id)?.info.state === 'running',
    hasUnread: () => false,
    setResources: async (id, resources) => {
      calls.push(`limit ${id.slice(0, 4)}`);
      const one = row(id);
      one.spec = { ...one.spec, resources };
      return null;
    },
  };

  const volumeStore: Volumes = {
    create: async ({ name, labels, driver, options: driverOptions }) => {
      if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]*$/.test(name))
        throw new AppError({
          code: 'ENGINE_VOLUME_NAME',
          message: `${name} is not a valid volume name`,
        });
      if (driver !== 'local' && driver !== '')
        throw new AppError({ code: 'ENGINE_VOLUME_DRIVER', message: `there is no driver ${driver}` });
      return makeVolume(name, labels, driverOptions);
    },
    list: async () => [...volumes.values()].sort((a, b) => (a.name < b.name ? -1 : 1)),
    get: async (name) => volumes.get(name) ?? null,
    // Containers are assumed to write to all their volumes.
    isEmpty: async () => false,
    firstStart: { begin: async () => undefined, isOpen: async () => false, end: async () => undefined },
    isUnchangedSince: async () => false,
    rename: async ({ name, createdMs }, to) => {
      const found = volumes.get(name);
      if (found?.createdMs !== createdMs) return;
      await volumeStore.remove(name);
      // The simulated operators know a volume's files by this object.
      volumes.set(
        to.name,
        Object.assign(found, to, { mountpoint: `${dataRoot}/volumes/${to.name}/_data` }),
      );
    },
    transfers: () => Promise.reject(new Error('the fake engine has no files')),
    usersOf,
    remove: async (name) => {
      if (usersOf(name).length > 0)
        throw new AppError({
          code: 'ENGINE_VOLUME_IN_USE',
          message: `remove ${name}: volume is in use by ${usersOf(name).join(', ')}`,
        });
      volumes.delete(name);
    },
  };

  return {
    images: store,
    containers,
    volumes: volumeStore,
    knownPaths: {
      check: () => null,
      noteStart: () => undefined,
      noteRunning: () => undefined,
      noteLost: () => [],
      noteRestored: () => undefined,
      giveUp: () => false,
    },
    info: () => ({
      runtime: 'fake',
      runtimeVersion: '0',
      monitorVersion: '0',
      cgroupVersion: 2,
      missingControllers: [],
      snapshotter: 'overlayfs',
      dataRoot,
    }),
    writtenBytes: async (ids) => new Map(ids.map((id) => [id, 1])),
    paths: (id) => ({
      ...containers.paths(id),
      rootfs: {
        lower: ['/fake/2', '/fake/1'],
        upper: '/fake/upper',
        work: '/fake/work',
        merged: '/fake/rootfs',
      },
    }),
    ownData: async () => [],
    saveOwnData: async () => undefined,
    keepChanges: () => undefined,
    keptChanges: async () => [],
    fileChanges: async function* () {},
    canRun: async (architecture) => architecture === 'amd64',
    diskUsers: async () => [],
    diskUsage: async () => {
      const none = { totalCount: 0, activeCount: 0, sizeBytes: 0, reclaimableBytes: 0, items: [] };
      return { images: await store.usage(), containers: none, volumes: none, buildCache: none };
    },
    close: async () => listeners.clear(),
    addImage: store.addImage,
    exit: (id, exitCode, oomKilled = false) => end(id, exitCode, oomKilled),
    setHealth: (id, health) => {
      const one = row(id);
      one.info = { ...one.info, health };
      emit({ kind: 'health', containerId: id, timeMs: now(), health });
    },
    writeLog: (id, stream, text) => {
      const one = row(id);
      one.logs.push({
        stream,
        timeMs: now(),
        time: new Date(now()).toISOString(),
        text,
        isPartial: false,
      });
      one.waiters.splice(0).forEach((done) => done());
    },
    snapshot: () => {
      const savedRows = [...rows.values()].map((one) => ({ ...one, waiters: [] }));
      const savedVolumes = [...volumes.values()].map((one) => ({ ...one }));
      return () => {
        rows.clear();
        for (const one of savedRows) rows.set(one.info.id, { ...one });
        for (const id of rows.keys()) end(id, 255, false);
        for (const one of savedVolumes) if (!volumes.has(one.name)) volumes.set(one.name, one);
      };
    },
    failNext: (call, error) => failures.set(call, error),
    calls,
  };
}

function fakeSession(result: { readonly stdout: string; readonly code: number }): ExecSession {
  return {
    onOutput: (listener) => {
      if (result.stdout !== '') listener('stdout', Buffer.from(result.stdout));
    },
    write: () => undefined,
    endInput: () => undefined,
    resize: () => undefined,
    kill: () => undefined,
    exitCode: Promise.resolve(result.code),
    started: async () => undefined,
    failure: () => null,
  };
}
