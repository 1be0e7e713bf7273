import { AppError } from '../../base/app-error.ts';
import type { OciMount } from './oci-types.ts';

/** A mount from the spec after all checks: the source exists, and the target is a path without links. */
export type ResolvedMount =
  | {
      readonly kind: 'bind';
      readonly source: string;
      /** The path that the user has named, for messages. */
      readonly given?: string;
      readonly target: string;
      readonly readOnly: boolean;
      readonly isRecursive: boolean;
      readonly propagation: string;
      readonly submounts?: 'writable' | 'read-only';
    }
  | {
      readonly kind: 'tmpfs';
      readonly target: string;
      readonly sizeBytes: number | null;
      readonly mode: number | null;
      readonly options: readonly string[];
    };

const propagations = ['private', 'rprivate', 'shared', 'rshared', 'slave', 'rslave'];
/** Options of a tmpfs that have no effect outside of it. */
const tmpfsOptions: readonly RegExp[] = [
  /^(?:no)?(?:exec|suid|dev)$/,
  /^(?:ro|rw|sync|async)$/,
  /^(?:noatime|relatime|strictatime|nodiratime)$/,
  /^[ug]id=\d{1,10}$/,
  /^mode=[0-7]{1,4}$/,
  /^size=\d{1,15}[kmgtKMGT%]?$/,
  /^nr_(?:inodes|blocks)=\d{1,15}[kmgKMG]?$/,
  /^huge=never$/,
];

type BaseMountOptions = {
  readonly shmSizeBytes: number;
  readonly privileged: boolean;
  /** The directory of the host that becomes /dev/shm; null: a new tmpfs. */
  readonly sharedMemory: string | null;
  readonly hostNetwork: boolean;
  readonly hostPid: boolean;
};

/**
 * The file systems of every container. /dev is always a tmpfs: see docs/internals/decisions/0011-dev-is-always-ours.md.
 */
export function baseMounts(options: BaseMountOptions): OciMount[] {
  const access = options.privileged ? 'rw' : 'ro';
  const shm: OciMount =
    options.sharedMemory !== null
      ? {
          destination: '/dev/shm',
          type: 'bind',
          source: options.sharedMemory,
          options: ['rbind', 'nosuid', 'noexec', 'nodev'],
        }
      : {
          destination: '/dev/shm',
          type: 'tmpfs',
          source: 'shm',
          options: ['nosuid', 'noexec', 'nodev', 'mode=1777', `size=${options.shmSizeBytes}`],
        };
  return [
    { destination: '/proc', type: 'proc', source: 'proc', options: ['nosuid', 'noexec', 'nodev'] },
    {
      destination: '/dev',
      type: 'tmpfs',
      source: 'tmpfs',
      options: ['nosuid', 'strictatime', 'mode=755', 'size=65536k'],
    },
    {
      destination: '/dev/pts',
      type: 'devpts',
      source: 'devpts',
      options: ['nosuid', 'noexec', 'newinstance', 'ptmxmode=0666', 'mode=0620', 'gid=5'],
    },
    {
      destination: '/sys',
      type: 'sysfs',
      source: 'sysfs',
      options: ['nosuid', 'noexec', 'nodev', access],
    },
    {
      destination: '/sys/fs/cgroup',
      type: 'cgroup',
      source: 'cgroup',
      options: [access, 'nosuid', 'noexec', 'nodev', 'relatime'],
    },
    {
      destination: '/dev/mqueue',
      type: 'mqueue',
      source: 'mqueue',
      options: ['nosuid', 'noexec', 'nodev'],
    },
    shm,
  ];
}

/**
 * Since Linux 5.12, one system call makes a mount and everything below it read-only. Source:
 * mount_setattr(2).
 */
export function canBeReadOnlyBelow(kernel: { readonly major: number; readonly minor: number }): boolean {
  return kernel.major > 5 || (kernel.major === 5 && kernel.minor >= 12);
}

/**
 * The mounts from the spec, outer ones first, so that none hides another one; a mount replaces a default one
 * with the same target.
 */
export function userMounts(mounts: readonly ResolvedMount[], canReadOnlyBelow: boolean): OciMount[] {
  return mounts
    .map((mount, index) => ({ mount, index, depth: mount.target.split('/').length }))
    .sort((a, b) => a.depth - b.depth || a.index - b.index)
    .map(({ mount }) =>
      mount.kind === 'bind' ? bindMount(mount, canReadOnlyBelow) : tmpfsMount(mount),
    );
}

function bindMount(
  mount: Extract<ResolvedMount, { kind: 'bind' }>,
  canReadOnlyBelow: boolean,
): OciMount {
  const propagation = mount.propagation === '' ? 'rprivate' : mount.propagation;
  if (!propagations.includes(propagation)) {
    throw new AppError({
      code: 'ENGINE_CONTAINER_SPEC',
      message: `${JSON.stringify(mount.propagation)} is not a valid mount propagation (on ${mount.target})`,
      hint: `one of ${propagations.join(', ')}`,
    });
  }
  if (mount.submounts === 'read-only' && !canReadOnlyBelow) {
    throw new AppError({
      code: 'ENGINE_UNSUPPORTED',
      message: `the mounts below ${mount.target} can't be made read-only by this kernel`,
      hint: 'this requires Linux 5.12; or remove `recursive: readonly`',
    });
  }
  const isReadOnlyBelow =
    mount.readOnly && mount.isRecursive && canReadOnlyBelow && mount.submounts !== 'writable';
  const access = [mount.readOnly ? 'ro' : 'rw', ...(isReadOnlyBelow ? ['rro'] : [])];
  return {
    destination: mount.target,
    type: 'bind',
    source: mount.source,
    options: [mount.isRecursive ? 'rbind' : 'bind', ...access, propagation],
  };
}

function tmpfsMount(mount: Extract<ResolvedMount, { kind: 'tmpfs' }>): OciMount {
  for (const option of mount.options) {
    if (!tmpfsOptions.some((one) => one.test(option)))
      throw new AppError({
        code: 'ENGINE_CONTAINER_SPEC',
        message: `${JSON.stringify(option)} is not a valid tmpfs option (on ${mount.target})`,
      });
  }
  const given = (name: string): boolean => mount.options.some((one) => one === name);
  const defaults = ['nosuid', 'nodev', 'noexec'].filter((one) => !given(one) && !given(one.slice(2)));
  return {
    destination: mount.target,
    type: 'tmpfs',
    source: 'tmpfs',
    // NOTE: `suid`, `dev` and `exec` only remove the defaults above; the runtime gets the remaining options.
    options: [
      ...defaults,
      ...mount.options.filter((one) => one !== 'exec' && one !== 'suid' && one !== 'dev'),
      ...(mount.sizeBytes === null ? [] : [`size=${mount.sizeBytes}`]),
      ...(mount.mode === null ? [] : [`mode=${mount.mode.toString(8)}`]),
    ],
  };
}
