import { isSameJson } from '../../base/record.ts';
import type { ContainerResources } from '../../model/container-spec.ts';
import { memoryRefusal } from '../../model/container.ts';
import { cgroupReader } from '../../os/cgroup-usage.ts';
import { liftLimit } from '../../os/cgroup.ts';
import { groupCounters } from '../../os/isolation/cgroup-counters.ts';
import { replaceFileSync } from '../../os/sync-files.ts';
import { run } from '../../os/spawn.ts';
import { destroyRun } from './clear-run.ts';
import { writeState } from './exits.ts';
import type { EngineContext } from './engine-context.ts';
import { isRunning, type ManagedContainer } from './managed-container.ts';
import { resources } from './oci-resources.ts';
import type { OciResources } from './oci-types.ts';
import { encodeSpec } from './stored-spec.ts';

/** The kernel's defaults: a limit that is removed has to be set to them. */
const defaults = {
  memory: { limit: -1, swap: -1, reservation: 0 },
  cpu: { shares: 1024, period: 100_000 },
} as const;

/**
 * Changes the limits of a container, including its running processes. Returns null, or why that requires a restart:
 * the kernel rejects the change, or it would kill processes that use more memory.
 */
export async function setResources(
  context: EngineContext,
  container: ManagedContainer,
  limits: ContainerResources,
): Promise<string | null> {
  const { layout, runtimes, cgroups, disk, log, machine } = context;
  const spec = { ...container.spec, resources: limits };
  const before = resources(container.spec, [], { ...machine, missingControllers: [] });
  const wanted = resources(spec, [], machine);
  container.spec = spec;
  replaceFileSync(layout.spec(container.id), encodeSpec(spec));
  disk.add([layout.spec(container.id)]);
  if (!container.isLaunched || isSameJson(before, wanted)) return null;
  if (!isRunning(container)) {
    // Ends the process that waits with the former limits. The start then creates a new process.
    container.isLaunched = false;
    writeState(context, container, { ...container.state, run: null });
    await destroyRun(context, container.id);
    return null;
  }
  const cgroup = layout.cgroup(container.id);
  const { memory } = groupCounters(cgroupReader(cgroups, cgroup), cgroups.version, Infinity);
  const tooLow = memoryRefusal(memory, wanted.memory?.limit ?? 0);
  if (wanted.memory?.limit !== before.memory?.limit && tooLow !== null) return tooLow;
  if (before.cpu?.cpus !== undefined && wanted.cpu?.cpus === undefined)
    return 'unable to remove the CPU set of a running container';
  // The runtime opens its standard input by path, which is impossible for a socket.
  const path = `${layout.bundle(container.id)}/limits.json`;
  replaceFileSync(path, JSON.stringify(updateOf(before, wanted)));
  const runtime = await runtimes.ofRun(layout.runtimeState(container.id));
  const command = [runtime.path, `--root=${layout.runtimeRoot}`, 'update', '--resources', path];
  const end = await run([...command, container.id]);
  const refusal = end.code === 0 ? liftRemoved({ cgroups, cgroup }, before, wanted) : end.stderr.trim();
  if (refusal !== null) log.warn('engine.limits-refused', { container: container.id, error: refusal });
  return refusal;
}

/**
 * Only the changed limits. NOTE: without the device rules, because the runtime would replace the whole list.
 */
function updateOf(before: OciResources, after: OciResources): Omit<OciResources, 'devices'> {
  return {
    ...(isSameJson(before.memory, after.memory)
      ? {}
      : { memory: { ...defaults.memory, ...after.memory } }),
    ...(isSameJson(before.cpu, after.cpu) ? {} : { cpu: { ...defaults.cpu, ...after.cpu } }),
    ...(after.pids === undefined || isSameJson(before.pids, after.pids) ? {} : { pids: after.pids }),
  };
}

/** NOTE: crun 1.8 fails if it should set these limits to -1. Returns null, or what has failed. */
function liftRemoved(
  { cgroups, cgroup }: { readonly cgroups: EngineContext['cgroups']; readonly cgroup: string },
  before: OciResources,
  after: OciResources,
): string | null {
  if (
    before.cpu?.quota !== undefined &&
    after.cpu?.quota === undefined &&
    !liftLimit(cgroups, cgroup, 'cpu')
  )
    return 'unable to remove the CPU quota';
  if (before.pids !== undefined && after.pids === undefined && !liftLimit(cgroups, cgroup, 'pids'))
    return 'unable to remove the limit of processes';
  return null;
}
