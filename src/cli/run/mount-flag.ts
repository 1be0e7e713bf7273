import type { WantedVolume } from '../../api/missing-volumes.ts';
import { csvFields } from '../../base/csv.ts';
import { canonicalBytes } from '../../base/units.ts';
import type { Mount } from '../../model/project.ts';
import { parseVolumeShort } from '../../spec/short/volume.ts';
import { absolutePath } from '../../base/absolute-path.ts';
import { usage } from '../compose/options.ts';
import { readPairs } from '../read-pairs.ts';
import { switchValue } from '../switches.ts';

/** `-v`: `[source:]target[:options]`. A host path is relative to the caller's directory. */
export function volumeMount(text: string, cwd: string): Mount {
  const entry = parseVolumeShort(text);
  if (!entry.ok) throw usage(`--volume ${text}: ${entry.message}`);
  const { value } = entry;
  if (!value.target.startsWith('/'))
    throw usage(`--volume ${text}: the path in the container must be absolute, not "${value.target}"`);
  return value.type === 'bind' && value.source !== undefined
    ? { ...value, source: absolutePath(value.source, cwd) }
    : value;
}

const types: ReadonlySet<string> = new Set(['bind', 'volume', 'tmpfs', 'image']);

/** `--mount type=bind,source=/a,target=/b,readonly`. Source: docker/cli, opts/mount.go. */
export function longMount(text: string, cwd: string): Mount {
  const fields = new Map(fieldsOf(text));
  const take = (...names: readonly string[]): string | undefined => {
    const name = names.find((one) => fields.has(one));
    const value = name === undefined ? undefined : fields.get(name);
    if (name !== undefined) fields.delete(name);
    return value;
  };
  const isOn: IsOn = (...names) => {
    const value = take(...names);
    return value !== undefined && switchValue(`--mount: ${names[0] ?? ''}`, value);
  };
  const type = take('type') ?? 'volume';
  if (!types.has(type))
    throw usage(`--mount: there is no type "${type}"; use bind, volume, tmpfs or image`);
  const source = take('source', 'src');
  const target = take('target', 'dst', 'destination');
  if (target === undefined) throw usage(`--mount ${text}: the target is missing`);
  const common = {
    type: type as Mount['type'],
    target,
    ...(isOn('readonly', 'ro') ? { read_only: true } : {}),
  };
  take('consistency');
  const mount: Mount =
    type === 'bind'
      ? { ...common, source: absolutePath(source ?? '', cwd), bind: bindOptions(take, isOn) }
      : type === 'tmpfs'
        ? { ...common, tmpfs: tmpfsOptions(take) }
        : type === 'image'
          ? { ...common, source: source ?? '', image: { subpath: take('image-subpath') ?? '' } }
          : { ...common, ...(source === undefined ? {} : { source }), ...volumeOptions(take, isOn) };
  const [unknown] = fields.keys();
  if (unknown !== undefined) throw usage(`--mount: "${unknown}" is not supported for type ${type}`);
  return mount;
}

/** The volume that a `--mount` describes, if it says more than its name. Errors: CLI_USAGE. */
export function wantedVolume(text: string): WantedVolume[] {
  const valuesOf = (...keys: readonly string[]): string[] =>
    fieldsOf(text).flatMap(([key, value]) => (keys.includes(key) ? value : []));
  const driver = valuesOf('volume-driver').at(-1) ?? 'local';
  const options = readPairs('option', valuesOf('volume-opt'));
  const labels = readPairs('label', valuesOf('volume-label'));
  if (driver === 'local' && Object.keys({ ...options, ...labels }).length === 0) return [];
  const name = valuesOf('source', 'src').at(-1) ?? '';
  if (name === '') throw usage(`--mount ${text}: name the volume with source=NAME`);
  return [{ name, driver, options, labels }];
}

function fieldsOf(text: string): (readonly [string, string])[] {
  const parsed = csvFields(text);
  if (!parsed.ok) throw usage(`--mount ${text}: ${parsed.message}`);
  return parsed.value.map((field) => {
    const cut = field.indexOf('=');
    return cut < 0
      ? [field.toLowerCase(), 'true']
      : [field.slice(0, cut).toLowerCase(), field.slice(cut + 1)];
  });
}

type Take = (...names: readonly string[]) => string | undefined;
type IsOn = (...names: readonly string[]) => boolean;

/** NOTE: unlike with `-v`, the path must exist. */
function bindOptions(take: Take, isOn: IsOn): NonNullable<Mount['bind']> {
  const propagation = take('bind-propagation');
  const recursive = take('bind-recursive');
  const isFlat = isOn('bind-nonrecursive');
  return {
    create_host_path: false,
    ...(propagation === undefined ? {} : { propagation }),
    ...(recursive === undefined ? {} : { recursive }),
    ...(isFlat ? { recursive: 'disabled' } : {}),
  };
}

function tmpfsOptions(take: Take): NonNullable<Mount['tmpfs']> {
  const [size, mode] = [take('tmpfs-size'), take('tmpfs-mode')];
  const bytes = size === undefined ? null : canonicalBytes(size);
  if (bytes?.ok === false) throw usage(`--mount tmpfs-size=${size ?? ''}: ${bytes.message}`);
  return {
    ...(bytes === null ? {} : { size: bytes.value }),
    ...(mode === undefined ? {} : { mode: Number.parseInt(mode, 8) }),
  };
}

function volumeOptions(take: Take, isOn: IsOn): Pick<Mount, 'volume'> {
  // These describe the volume, and not its mount: see `wantedVolume`.
  for (const name of ['volume-driver', 'volume-opt', 'volume-label']) take(name);
  const [isEmpty, subpath] = [isOn('volume-nocopy'), take('volume-subpath')];
  if (!isEmpty && subpath === undefined) return {};
  return {
    volume: {
      ...(isEmpty ? { nocopy: true } : {}),
      ...(subpath === undefined ? {} : { subpath }),
    },
  };
}
