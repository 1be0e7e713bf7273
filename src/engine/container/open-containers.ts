import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Random } from '../../base/random.ts';
import { cgroupLayout } from '../../os/cgroup.ts';
import { missingControllers } from '../../os/isolation/cgroup-controllers.ts';
import { rootless } from '../../os/rootless/user-namespace.ts';
import type { SyncQueue } from '../../os/sync-queue.ts';
import { oomScoreAdj } from '../../os/oom-score.ts';
import {
  bootId,
  grantableCapabilities,
  kernelVersion,
  lastCapability,
  thermalPaths,
  threadsMax,
} from '../../os/machine.ts';
import { makeDirSync } from '../../os/sync-files.ts';
import type { EngineInfo, Volumes } from '../engine.ts';
import { localVolumes } from '../volume/local-volumes.ts';
import { loadDefaultProfile } from './apparmor-profile.ts';
import { NodeContainers } from './containers.ts';
import { isRunning, mountsVolume } from './managed-container.ts';
import type { ManagedContainer } from './managed-container.ts';
import { noFailpoint } from './failpoint.ts';
import type { Failpoint } from './failpoint.ts';
import { layoutOf } from './layout.ts';
import type { RootfsSource } from './rootfs-source.ts';
import { findRuntime, runtimesOf } from './runtime.ts';
import type { Runtime, RuntimeChoice } from './runtime.ts';
import { filterCache } from './seccomp/filter-cache.ts';

export type ContainerEngineOptions = {
  /** Survives a reboot; usually on a disk. */
  readonly dataRoot: string;
  /** Does not survive a reboot: /run/flotilla. */
  readonly runRoot: string;
  /**
   * The parent cgroup of all containers, such as `/flotilla`; engines on the same machine need different
   * ones.
   */
  readonly cgroupParent: string;
  readonly runtime: RuntimeChoice;
  readonly rootfs: RootfsSource;
  readonly disk: SyncQueue;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** What to mount for the source of a bind mount; by default, that path. */
  readonly hostPathOf?: (source: string) => string;
  /** Only for tests: called before each step that changes something outside the process. */
  readonly failpoint?: Failpoint;
  /** Overrides the kernel's boot ID, to simulate a reboot. */
  readonly bootId?: string;
};

/**
 * Opens the container part of the engine: adopts existing containers, and returns containers, volumes and the
 * runtime.
 */
export async function openContainerEngine(options: ContainerEngineOptions): Promise<{
  readonly containers: NodeContainers;
  readonly volumes: Volumes;
  readonly info: EngineInfo;
}> {
  if (!/^\/[A-Za-z0-9_.-]+$/.test(options.cgroupParent))
    throw new AppError({
      code: 'ENGINE_CONTAINER_SPEC',
      message:
        `${JSON.stringify(options.cgroupParent)} is not a valid parent cgroup: it must be a ` +
        'single name below the root',
    });
  const layout = layoutOf(options);
  makeDirSync(options.dataRoot, 0o700);
  makeDirSync(options.runRoot, 0o711);
  const find = (choice: RuntimeChoice): Promise<Runtime> =>
    findRuntime({ choice, layout: cgroupLayout(), runtimeRoot: layout.runtimeRoot, log: options.log });
  const runtime = await find(options.runtime);
  // NOTE: only now, since finding a runtime may have mounted a hierarchy, whose groups have to be removed
  // too.
  const cgroups = cgroupLayout();
  const missing = missingControllers(cgroups);
  const ids = rootless();
  const entries = new Map<string, ManagedContainer>();
  const volumes = localVolumes({
    root: `${options.dataRoot}/volumes`,
    clock: options.clock,
    usersOf: (name) => usersOf(entries, name).map((container) => container.spec.name),
    isInUse: (name) => usersOf(entries, name).some(isRunning),
  });
  await volumes.recover();
  const containers = await NodeContainers.open(
    {
      layout,
      cgroups,
      runtimes: runtimesOf(runtime, find, options.log),
      machine: {
        arch: process.arch === 'arm64' ? 'arm64' : 'amd64',
        kernel: kernelVersion(),
        lastCapability: lastCapability(),
        oomScoreAdj: Math.max(0, oomScoreAdj()),
        grantable: grantableCapabilities(),
        hardwarePaths: thermalPaths(),
        missingControllers: missing,
        threadsMax: threadsMax(),
        hasAppArmor: ids === null && (await loadDefaultProfile(options.log)),
        ...(ids === null ? {} : { rootless: ids }),
      },
      bootId: options.bootId ?? bootId(),
      rootfs: options.rootfs,
      volumes,
      disk: options.disk,
      filters: runtime.name === 'crun' ? filterCache(layout.filters, runtime.version) : null,
      clock: options.clock,
      random: options.random,
      log: options.log,
      hostPathOf: options.hostPathOf ?? ((source) => source),
      failpoint: options.failpoint ?? noFailpoint,
    },
    entries,
  );
  return {
    containers,
    volumes,
    info: {
      runtime: runtime.name,
      runtimeVersion: runtime.version,
      monitorVersion: runtime.monitorVersion,
      cgroupVersion: cgroups.version,
      missingControllers: missing,
      ...(ids === null ? {} : { rootless: ids }),
      snapshotter: 'overlayfs',
      dataRoot: options.dataRoot,
    },
  };
}

function usersOf(entries: ReadonlyMap<string, ManagedContainer>, name: string): ManagedContainer[] {
  return [...entries.values()].filter((container) => mountsVolume(container, name));
}
