import type { Project, Service } from '../project.ts';

/** An item of `volumes_from`: `data`, `data:ro` or `container:NAME:rw`. */
export type VolumesSource = {
  readonly kind: 'service' | 'container';
  readonly name: string;
  readonly isReadOnly: boolean;
};

export function volumesSourcesOf({ volumes_from = [] }: Pick<Service, 'volumes_from'>): VolumesSource[] {
  return volumes_from.map((text) => {
    const kind = text.startsWith('container:') ? 'container' : 'service';
    const [name = '', mode] = text.split(':').slice(kind === 'container' ? 1 : 0);
    return { kind, name, isReadOnly: mode === 'ro' };
  });
}

export function writesBorrowedVolumes(spec: Service): boolean {
  return volumesSourcesOf(spec).some((one) => !one.isReadOnly);
}

/** The containers whose namespaces or volumes a service uses, by name or ID, each with the key that names it. */
export function namedContainersOf(
  spec: Service,
): { readonly key: string; readonly reference: string }[] {
  return [
    ...(['network_mode', 'pid', 'ipc'] as const).flatMap((key) =>
      spec[key]?.startsWith('container:') === true
        ? [{ key, reference: spec[key].slice('container:'.length) }]
        : [],
    ),
    ...volumesSourcesOf(spec).flatMap(({ kind, name }, index) =>
      kind === 'container' ? [{ key: `volumes_from[${index}]`, reference: name }] : [],
    ),
  ];
}

/** The images that a service needs besides its own: those that it mounts, and those of `pre_start`. */
export function furtherImagesOf(spec: Service): { readonly key: string; readonly reference: string }[] {
  return [
    ...(spec.volumes ?? []).flatMap(({ type, source = '' }, index) =>
      type === 'image' ? [{ key: `volumes[${index}].source`, reference: source }] : [],
    ),
    ...(spec.pre_start ?? []).flatMap(({ image = '' }, index) =>
      image === '' || image === spec.image
        ? []
        : [{ key: `pre_start[${index}].image`, reference: image }],
    ),
  ];
}

/** The services whose images a service's build uses, according to `additional_contexts`. */
export function contextServices(project: Pick<Project, 'services'>, name: string): readonly string[] {
  return Object.values(project.services[name]?.build?.additional_contexts ?? {}).flatMap((value) =>
    value.startsWith('service:') ? [value.slice('service:'.length)] : [],
  );
}

/** A key of a mount or a step of `pre_start`: the ID of its image, if the project builds it. */
export const builtImageKey = 'x-flotilla-image-id';

export function builtImageId(
  { volumes = [], pre_start = [] }: Service,
  reference: string,
): string | null {
  const user = volumes.find((one) => one.type === 'image' && one.source === reference);
  const id = (user ?? pre_start.find((one) => one.image === reference))?.[builtImageKey];
  return typeof id === 'string' ? id : null;
}

/** Unlike a name, a complete ID never refers to another container later. */
export function isContainerId(reference: string): boolean {
  return /^[0-9a-f]{64}$/.test(reference);
}
