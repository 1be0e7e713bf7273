import { cleanPath } from '../base/clean-path.ts';
import type { JsonRecord } from '../base/record.ts';
import { pathOf } from '../model/data/mount-kinds.ts';
import type { Mount } from '../model/project.ts';
import { byteQuantity } from './container.ts';
import { add, type BoundFiles, type Conversion, type Path, type Workload } from './conversion.ts';
import { contentKey, dataDirectoryOf, dataObjectOf, fileKeyOf, filesBody } from './data.ts';
import { filePathOf } from '../model/services/references.ts';

/** `content` changes with the files that the manifests hold for it. */
type Mounted = {
  readonly path: Path;
  readonly target: string;
  readonly volume: JsonRecord;
  readonly options?: JsonRecord;
  readonly content?: string | undefined;
};

export type Mounts = {
  readonly volumes: readonly JsonRecord[];
  readonly volumeMounts: readonly JsonRecord[];
  /** Those of the files that the manifests hold. */
  readonly contents: readonly string[];
};

export function mountsOf(conversion: Conversion, workload: Workload): Mounts {
  const { service, list } = workload;
  const all = [
    ...(service.volumes ?? []).flatMap((_, index) => mountOf(conversion, workload, index) ?? []),
    ...filesOf(conversion, workload, 'configs'),
    ...filesOf(conversion, workload, 'secrets'),
    ...memoryOf(workload),
  ].filter((one, index, others) => {
    const isFirst = others.findIndex(({ target }) => target === one.target) === index;
    if (!isFirst) list(one.path, `something else is mounted at ${one.target}`);
    return isFirst;
  });
  // NOTE: a pod that has one claim as two volumes never starts.
  const sources = all.map(({ volume }, index) =>
    'emptyDir' in volume ? index : JSON.stringify(volume),
  );
  const nameAt = (index: number): string => `mount-${sources.indexOf(sources[index] ?? index) + 1}`;
  return {
    volumes: all
      .map(({ volume }, index) => ({ name: nameAt(index), ...volume }))
      .filter(({ name }, index) => name === `mount-${index + 1}`),
    volumeMounts: all.map((one, index) => ({
      name: nameAt(index),
      mountPath: one.target,
      ...one.options,
    })),
    contents: all.flatMap((one) => one.content ?? []),
  };
}

function mountOf(conversion: Conversion, workload: Workload, index: number): Mounted | null {
  const mount = workload.service.volumes?.[index];
  if (mount === undefined) return null;
  const { type, source = '', target = '', read_only: readOnly } = mount;
  const path = ['volumes', index];
  const subPath = cleanPath(`/${mount.volume?.subpath ?? ''}`).slice(1) || undefined;
  const common = { path, target, options: { readOnly, subPath } };
  if (type === 'tmpfs') return { ...common, volume: inMemory(Number(mount.tmpfs?.size)) };
  if (pathOf(mount) !== null) return { path, target, ...bindOf(conversion, workload, { mount, path }) };
  if (type !== 'volume') {
    workload.list(path, `a mount of the type ${type} is left out`);
    return null;
  }
  if (source === '') {
    workload.list(
      path,
      "a volume without a name starts without the image's files, and ends with its pod",
    );
    return { ...common, volume: { emptyDir: {} } };
  }
  const claimName = dataObjectOf(conversion, 'volumes', source);
  const inClaim = [dataDirectoryOf(conversion, source), subPath]
    .filter((one) => one !== undefined)
    .join('/');
  return {
    ...common,
    options: { readOnly, subPath: inClaim || undefined },
    volume: { persistentVolumeClaim: { claimName } },
  };
}

type Source = Omit<Mounted, 'path' | 'target'>;

function bindOf(
  conversion: Conversion,
  { service, list }: Workload,
  { mount, path }: { readonly mount: Mount; readonly path: Path },
): Source {
  const { source = '', read_only: readOnly, bind: { propagation = '' } = {} } = mount;
  const bound = conversion.boundFiles.get(cleanPath(source)) ?? { whyNot: 'it was not read' };
  if ('files' in bound && (readOnly === true || bound.files[0]?.path === '')) {
    if (readOnly !== true) list(path, 'the container gets a copy of the file, which it cannot change');
    return copyOf(conversion, bound);
  }
  const why = 'whyNot' in bound ? bound.whyNot : 'it is writable: add `:ro` for a copy';
  list(path, `${source} must exist on the node. It is not copied, because ${why}`);
  const isTwoWay = propagation.endsWith('shared');
  if (isTwoWay && service.privileged !== true)
    list([...path, 'bind', 'propagation'], 'only a privileged container passes mounts to the node');
  const oneWay = isTwoWay || propagation.endsWith('slave') ? 'HostToContainer' : undefined;
  const mountPropagation = isTwoWay && service.privileged === true ? 'Bidirectional' : oneWay;
  return { volume: { hostPath: { path: source } }, options: { readOnly, mountPropagation } };
}

function copyOf(conversion: Conversion, { name: source, files, isPrivate }: BoundFiles): Source {
  const kind = isPrivate ? 'Secret' : 'ConfigMap';
  const name = conversion.names.of(kind, source, 'files');
  const contents = files.map(({ path, base64 }, index) => [fileKeyOf(path, index), base64] as const);
  add(conversion, { kind, name }, filesBody(kind, contents));
  const items = files.map(({ path, mode }, index) => ({
    key: fileKeyOf(path, index),
    path: path || contentKey,
    // The files belong to root in the pod, whoever owns them here.
    mode: (mode & 0o100) === 0 ? 0o444 : 0o555,
  }));
  return {
    volume: fileVolume(kind, name, items),
    options: { readOnly: true, subPath: files[0]?.path === '' ? contentKey : undefined },
    content: JSON.stringify(files),
  };
}

function fileVolume(
  kind: 'Secret' | 'ConfigMap',
  name: string,
  items: readonly JsonRecord[],
): JsonRecord {
  return kind === 'Secret' ? { secret: { secretName: name, items } } : { configMap: { name, items } };
}

function filesOf(
  conversion: Conversion,
  { service }: Workload,
  section: 'secrets' | 'configs',
): Mounted[] {
  const isSecret = section === 'secrets';
  return (service[section] ?? []).map(({ source = '', target, mode = '0444' }, index) => {
    const name = dataObjectOf(conversion, section, source);
    const items = [{ key: contentKey, path: contentKey, mode: Number.parseInt(mode, 8) & 0o777 }];
    return {
      path: [section, index],
      target: filePathOf(isSecret ? 'secret' : 'config', { target: target || source }),
      volume: fileVolume(isSecret ? 'Secret' : 'ConfigMap', name, items),
      options: { readOnly: true, subPath: contentKey },
      content: (isSecret ? conversion.secretData : conversion.configData)[source],
    };
  });
}

function memoryOf({ service, list }: Workload): Mounted[] {
  const mounts = (service.tmpfs ?? []).map((text, index): Mounted => {
    const [target = '', options = ''] = text.split(':');
    const [, count, unit = ''] = /(?:^|,)size=(\d+)([kmg]?)(?:,|$)/.exec(options.toLowerCase()) ?? [];
    if (options !== '' && (count === undefined || options.includes(',')))
      list(['tmpfs', index], 'of its options, only a size in bytes is carried over');
    const volume = inMemory(Number(count) * 1024 ** ['', 'k', 'm', 'g'].indexOf(unit));
    return { path: ['tmpfs', index], target, volume };
  });
  const sizeBytes = Number(service.shm_size);
  const shared = { path: ['shm_size'], target: '/dev/shm', volume: inMemory(sizeBytes) };
  return sizeBytes > 0 ? [...mounts, shared] : mounts;
}

function inMemory(sizeBytes: number): JsonRecord {
  return {
    emptyDir: { medium: 'Memory', sizeLimit: sizeBytes > 0 ? byteQuantity(sizeBytes) : undefined },
  };
}
