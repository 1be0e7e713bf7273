import { join } from 'node:path';

/**
 * The directories of the container engine. `dataRoot` survives a reboot, `runRoot` does not:
 *
 *     dataRoot/containers/<id>/spec.json   the spec, without the content of secrets
 *                             /state.json  the phase of the container and its last run; replaced atomically
 *                             /files/<n>   injected files, which are mounted into the container
 *                             /logs/       container.log, container.log.1 …
 *             /previous-logs/              the logs of replaced containers: logs/previous-logs.ts
 *     runRoot/boot                         the ID of the current boot
 *            /bundles/<id>/                for one run: config.json, pid, conmon.pid, ctl, wanted, started,
 *                                          frozen, lease
 *            /state/<id>/                  the runtime's state
 *            /exits/<id>                   the exit code, written by the monitor
 *            /filters/<hash>               compiled seccomp filters
 *            /secrets/<id>/<n>             on a tmpfs
 *            /shm/<id>                     the /dev/shm of a shareable container, a tmpfs
 *            /mounts/<id>-<n>              a volume's subpath, mounted here while its container is launched:
 *                                          never remove it recursively
 */
export type Layout = ReturnType<typeof layoutOf>;
export type RunLayout = ReturnType<typeof runLayoutOf>;

export function layoutOf(roots: {
  readonly dataRoot: string;
  readonly runRoot: string;
  readonly cgroupParent: string;
}) {
  const { dataRoot, runRoot, cgroupParent } = roots;
  const containers = join(dataRoot, 'containers');
  const logs = (id: string): string => join(containers, id, 'logs');
  return {
    ...roots,
    containers,
    previousLogs: join(dataRoot, 'previous-logs'),
    container: (id: string): string => join(containers, id),
    spec: (id: string): string => join(containers, id, 'spec.json'),
    state: (id: string): string => join(containers, id, 'state.json'),
    file: (id: string, index: number): string => join(containers, id, 'files', String(index)),
    files: (id: string): string => join(containers, id, 'files'),
    logs,
    log: (id: string): string => join(logs(id), 'container.log'),
    ...runLayoutOf(runRoot),
    cgroup: (id: string): string => `${cgroupParent}/${id}`,
  };
}

export function runLayoutOf(runRoot: string) {
  return {
    boot: join(runRoot, 'boot'),
    bundles: join(runRoot, 'bundles'),
    bundle: (id: string): string => join(runRoot, 'bundles', id),
    monitorPid: (id: string): string => join(runRoot, 'bundles', id, 'conmon.pid'),
    wanted: (id: string): string => join(runRoot, 'bundles', id, 'wanted'),
    started: (id: string): string => join(runRoot, 'bundles', id, 'started'),
    lease: (id: string): string => join(runRoot, 'bundles', id, 'lease'),
    frozen: (id: string): string => join(runRoot, 'bundles', id, 'frozen'),
    runtimeRoot: join(runRoot, 'state'),
    runtimeState: (id: string): string => join(runRoot, 'state', id),
    exits: join(runRoot, 'exits'),
    exit: (id: string): string => join(runRoot, 'exits', id),
    filters: join(runRoot, 'filters'),
    secretsRoot: join(runRoot, 'secrets'),
    secrets: (id: string): string => join(runRoot, 'secrets', id),
    secret: (id: string, index: number): string => join(runRoot, 'secrets', id, String(index)),
    sharedMemory: (id: string): string => join(runRoot, 'shm', id),
    mounts: join(runRoot, 'mounts'),
    mount: (id: string, index: number): string => join(runRoot, 'mounts', `${id}-${index}`),
  };
}
