import type { WantedVolume } from '../../api/missing-volumes.ts';
import { cleanPath } from '../../base/clean-path.ts';
import type { BindOptions, Mount, Service, TmpfsOptions, VolumeOptions } from '../../model/project.ts';
import { badRequest, unsupported } from '../errors.ts';
import type { Settings } from '../settings.ts';
import { type Loose, withValues } from './loose.ts';

/** Binds, Mounts, Tmpfs, VolumesFrom, and the anonymous volumes of Config. */
export function readMounts(
  config: Settings,
  host: Settings,
): { readonly mounts: Loose<Service>; readonly volumes: readonly WantedVolume[] } {
  host.refuseUnless('VolumeDriver', ['local']);
  const long = host.objects('Mounts');
  const mounts = [...(host.texts('Binds') ?? []).map(readBind), ...long.map(readMount)];
  const tmpfs = Object.entries(host.textMap('Tmpfs'));
  const [fault] = tmpfs.flatMap(([target]) => targetFault(target) ?? []);
  if (fault !== undefined) throw badRequest(fault);
  const targets = [...mounts.map((one) => one.target ?? ''), ...tmpfs.map(([target]) => target)];
  const taken = new Set<string>();
  for (const target of targets.map(cleanPath)) {
    if (taken.has(target)) throw badRequest(`Duplicate mount point: ${target}`);
    taken.add(target);
  }
  const anonymous = [...new Set(config.entries('Volumes').map(([target]) => cleanPath(target)))]
    .filter((target) => !taken.has(target))
    .map((target): Mount => ({ type: 'volume', target }));
  return {
    mounts: {
      volumes: [...mounts, ...anonymous],
      tmpfs: tmpfs.map(([target, options]) => (options === '' ? target : `${target}:${options}`)),
      volumes_from: host.texts('VolumesFrom')?.map((one) => `container:${one.replace(/^\//, '')}`),
    },
    volumes: long.flatMap(wantedVolume),
  };
}

const mountTypes = ['bind', 'volume', 'tmpfs', 'image'];
const propagation = /^r?(?:private|shared|slave)$/;
const otherModes = ['ro', 'rw', 'nocopy', 'z', 'Z', 'consistent', 'cached', 'delegated'];

/** `[source:]target[:modes]`. A source that is no path names a volume. */
function readBind(text: string): Mount {
  const [source = '', target, list = '', ...rest] = text.split(':');
  if (target === undefined) return { type: 'volume', target: source };
  const modes = list === '' ? [] : list.split(',');
  const hint = 'HostConfig.Binds takes /host/path:/path or volume:/path, optionally with :ro';
  if (!modes.every((one) => otherModes.includes(one) || propagation.test(one)))
    throw badRequest(`invalid mode: ${list}`, hint);
  const fault = targetFault(target);
  if (source === '' || rest.length > 0 || fault !== null)
    throw badRequest(
      `invalid volume specification: '${text}'${fault === null ? '' : `: ${fault}`}`,
      hint,
    );
  const common = withValues<Mount>({ source, target, read_only: modes.includes('ro') });
  if (!source.startsWith('/'))
    return { ...common, type: 'volume', volume: withValues({ nocopy: modes.includes('nocopy') }) };
  const bind = withValues<BindOptions>({ propagation: modes.find((one) => propagation.test(one)) });
  return { ...common, type: 'bind', bind: { ...bind, create_host_path: true } };
}

function targetFault(target: string): string | null {
  if (target === '') return 'field Target must not be empty';
  if (!target.startsWith('/')) return `invalid mount path: '${target}' mount path must be absolute`;
  return cleanPath(target) === '/' ? "invalid specification: destination can't be '/'" : null;
}

/** Why Docker refuses an item of `Mounts`, in its words. */
function mountFault(mount: Settings, type: string): string | null {
  const source = mount.text('Source');
  const subpath = mount.object('VolumeOptions').text('Subpath') ?? '';
  const foreign = ['Bind', 'Volume', 'Image'].find(
    (one) => one.toLowerCase() !== type && mount.has(`${one}Options`),
  );
  if (foreign !== undefined && type !== 'tmpfs') return `field ${foreign}Options must not be specified`;
  if (type === 'tmpfs' && source !== undefined) return 'field Source must not be specified';
  if (type === 'bind' && source === undefined) return 'field Source must not be empty';
  if (type === 'bind' && source?.startsWith('/') === false)
    return `invalid mount path: '${source}' mount path must be absolute`;
  if (subpath !== '' && source === undefined) return 'must not set Subpath when using anonymous volumes';
  if (/^(?:\/|\.\.(?:\/|$))/.test(cleanPath(subpath)))
    return 'subpath must be a relative path within the volume';
  return targetFault(mount.text('Target') ?? '');
}

function readMount(mount: Settings): Mount {
  mount.ignore('Consistency');
  mount.refuse('ClusterOptions');
  const [type, source, target] = [mount.text('Type'), mount.text('Source'), mount.text('Target') ?? ''];
  const common = { ...withValues<Mount>({ source, read_only: mount.flag('ReadOnly') }), target };
  const fault = type !== undefined && mountTypes.includes(type) ? mountFault(mount, type) : null;
  if (fault !== null) throw badRequest(`invalid mount config for type "${type}": ${fault}`);
  switch (type) {
    case 'bind':
      return { ...common, type, bind: readBindOptions(mount.object('BindOptions')) };
    case 'volume': {
      const options = mount.object('VolumeOptions');
      const volume = { nocopy: options.flag('NoCopy'), subpath: options.text('Subpath') };
      return { ...common, type, volume: withValues<VolumeOptions>(volume) };
    }
    case 'tmpfs': {
      const options = mount.object('TmpfsOptions');
      options.refuse('Options');
      const tmpfs = { size: options.integer('SizeBytes')?.toString(), mode: options.integer('Mode') };
      return { ...common, type, tmpfs: withValues<TmpfsOptions>(tmpfs) };
    }
    case 'image':
      return {
        ...common,
        type,
        image: withValues({ subpath: mount.object('ImageOptions').text('Subpath') }),
      };
    default:
      throw unsupported(
        `${mount.nameOf('Type')} ${JSON.stringify(type ?? '')}`,
        'use bind, volume, tmpfs or image',
      );
  }
}

function readBindOptions(options: Settings): BindOptions {
  const recursion = {
    NonRecursive: 'disabled',
    ReadOnlyNonRecursive: 'writable',
    ReadOnlyForceRecursive: 'readonly',
  };
  return {
    ...withValues<BindOptions>({
      propagation: options.text('Propagation'),
      recursive: Object.entries(recursion).filter(([key]) => options.flag(key))[0]?.[1],
    }),
    create_host_path: options.flag('CreateMountpoint') ?? false,
  };
}

function wantedVolume(mount: Settings): WantedVolume[] {
  const given = mount.object('VolumeOptions');
  const config = given.object('DriverConfig');
  const [driver = 'local', options, labels] = [
    config.text('Name'),
    config.textMap('Options'),
    given.textMap('Labels'),
  ];
  if (driver === 'local' && Object.keys({ ...options, ...labels }).length === 0) return [];
  const name = mount.text('Source');
  if (name !== undefined) return [{ name, driver, options, labels }];
  throw unsupported(
    `${mount.nameOf('VolumeOptions')} with labels or a driver, but without a Source,`,
    'name the volume',
  );
}
