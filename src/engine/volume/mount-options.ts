import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { AppError } from '../../base/app-error.ts';
import { errorName } from '../../os/libc.ts';
import { mountFlags, type MountOptions } from '../../os/mount.ts';
import { rootless } from '../../os/rootless/user-namespace.ts';

/** The mount described by a volume's driver options; null: an ordinary directory. */
export type VolumeMount = Omit<MountOptions, 'target'>;

const flagWords: Readonly<Record<string, number>> = {
  ro: mountFlags.readOnly,
  nosuid: mountFlags.noSuid,
  nodev: mountFlags.noDev,
  noexec: mountFlags.noExec,
  sync: 16,
  dirsync: 128,
  noatime: 1024,
  nodiratime: 2048,
  relatime: 1 << 21,
  strictatime: 1 << 24,
  bind: mountFlags.bind,
  rbind: mountFlags.bind | mountFlags.recursive,
};
const neutralWords = new Set(['rw', 'suid', 'dev', 'exec', 'async', 'atime', 'defaults']);

/** Whether the kernel refuses the mount of a volume with these driver options in a user namespace. */
export function needsRootToMount({ type = '', o = '' }: Readonly<Record<string, string>>): boolean {
  return !['', 'tmpfs', 'overlay'].includes(type) && !/(?:^|,)r?bind(?:,|$)/.test(o);
}

/**
 * Parses `type`, `o` and `device` of the local driver, like mount(8).
 * Errors: ENGINE_VOLUME_DRIVER for an unknown option or an invalid combination.
 */
export function volumeMount(
  name: string,
  options: Readonly<Record<string, string>>,
): VolumeMount | null {
  for (const key of Object.keys(options)) {
    if (key !== 'type' && key !== 'o' && key !== 'device') {
      throw new AppError({
        code: 'ENGINE_VOLUME_DRIVER',
        message: `volume ${name}: the local driver has no option ${JSON.stringify(key)}`,
        hint: 'the options are type, o and device',
      });
    }
  }
  const { type = '', o = '', device = '' } = options;
  if (type === '' && o === '' && device === '') return null;
  const words = o.split(',').filter((word) => word !== '');
  const flags = words.reduce(
    (sum, word) => sum | (Object.hasOwn(flagWords, word) ? (flagWords[word] ?? 0) : 0),
    0,
  );
  const isBind = (flags & mountFlags.bind) !== 0;
  if (device === '')
    throw new AppError({
      code: 'ENGINE_VOLUME_DRIVER',
      message: `volume ${name}: \`device\` is missing`,
      hint: 'for a tmpfs write device: tmpfs',
    });
  if (type === '' && !isBind)
    throw new AppError({ code: 'ENGINE_VOLUME_DRIVER', message: `volume ${name}: \`type\` is missing` });
  if (isBind && !device.startsWith('/'))
    throw new AppError({
      code: 'ENGINE_VOLUME_DRIVER',
      message: `volume ${name}: device ${JSON.stringify(device)} must be an absolute path for a bind mount`,
    });
  if (rootless() !== null && needsRootToMount(options))
    throw new AppError({
      code: 'ENGINE_VOLUME_DRIVER',
      message: `volume ${name}: only root can mount ${type}`,
      hint: 'mount it on the host, and use a bind mount',
    });
  const data = words
    .filter((word) => !Object.hasOwn(flagWords, word) && !neutralWords.has(word))
    .join(',');
  return { source: device, type: isBind ? 'none' : type, flags, data: isBind ? '' : data };
}

/**
 * Gives an NFS or CIFS mount the address of its server, from `addr=` or else from the device: the kernel resolves no
 * names. Errors: ENGINE_MOUNT_SOURCE.
 */
export async function withServerAddress(
  wanted: VolumeMount,
  resolve: (host: string) => Promise<{ readonly address: string }> = (host) =>
    lookup(host, { order: 'ipv4first' }),
): Promise<VolumeMount> {
  if (!['nfs', 'nfs4', 'cifs', 'smb3'].includes(wanted.type)) return wanted;
  const words = wanted.data === '' ? [] : wanted.data.split(',');
  const at = words.findIndex((word) => /^(?:addr|ip)=/.test(word));
  const inDevice = /^(?:[/\\]{2}([^/\\]+)|\[(.+)\]:|([^:/]+):)/.exec(wanted.source)?.slice(1).join('');
  const host = words[at]?.replace(/^\w+=/, '') ?? inDevice ?? '';
  if (host === '' || (at >= 0 && isIP(host) !== 0)) return wanted;
  try {
    const option = `addr=${(await resolve(host)).address}`;
    return { ...wanted, data: (at < 0 ? [...words, option] : words.with(at, option)).join(',') };
  } catch (error) {
    throw new AppError({
      code: 'ENGINE_MOUNT_SOURCE',
      message: `${wanted.source} (${wanted.type}) can't be mounted: ${host} can't be resolved (${errorName(error)})`,
      hint: `check the name on this node: getent hosts ${host}`,
      cause: error,
    });
  }
}
