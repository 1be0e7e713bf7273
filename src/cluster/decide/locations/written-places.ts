import { cleanPath } from '../../../base/clean-path.ts';
import { isWrittenData, pathOf } from '../../../model/data/mount-kinds.ts';
import { boundDevice } from '../../../model/machine-survey.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Project, Service } from '../../../model/project.ts';
import { volumesSourcesOf } from '../../../model/services/borrowed.ts';
import { scopedName } from '../../../model/services/names.ts';
import { allOf, get, type View } from '../../state/view.ts';
import { projectGraph } from '../facts.ts';
import { isDeclaredShared, isOverlapping } from './mounts.ts';

/** Data that a container writes to. */
export type WrittenPlace = {
  /** A path of the host, or the name of a volume followed by its subpath. Only a path begins with a slash. */
  readonly source: string;
  readonly target: string;
  /** It is a path that each node has for itself. */
  readonly isLocalPath: boolean;
};

type Volume = { readonly name: string; readonly options: Readonly<Record<string, string>> | undefined };
type Writer = {
  readonly name: string;
  readonly spec: Service;
  readonly volumeOf: (key: string) => Volume | undefined;
};

/** Lists what a stored version of a service writes to, also through `volumes_from`. */
export function placesWritten(view: View, service: ServiceObject): WrittenPlace[] {
  const writerOf = ({ projectName, name, spec, refs }: ServiceObject): Writer => ({
    name: scopedName(projectName, name),
    spec,
    volumeOf: (key) => get(view, 'volume', refs.volumes[key] ?? ''),
  });
  const lenders = lenderNames(service.spec).flatMap(
    (name) => projectGraph(view, service.projectName).services.get(name) ?? [],
  );
  return [service, ...lenders].map(writerOf).flatMap(placesOf);
}

/** Lists the same for a service of a compose file. */
export function placesWrittenInFile(view: View, project: Project, serviceName: string): WrittenPlace[] {
  const volumeOf = (key: string): Volume | undefined => {
    const { name = key, driver_opts: options } = project.volumes?.[key] ?? {};
    // A volume that exists keeps its options, whatever the file says.
    return allOf(view, 'volume').find((one) => one.name === name) ?? { name, options };
  };
  return [serviceName, ...lenderNames(project.services[serviceName] ?? {})].flatMap((name) => {
    const spec = project.services[name];
    return spec === undefined ? [] : placesOf({ name: scopedName(project.name, name), spec, volumeOf });
  });
}

/** Whether one of the places is this one, or lies above or below it. */
export function touches(
  places: readonly WrittenPlace[],
  { source }: Pick<WrittenPlace, 'source'>,
): boolean {
  return places.some((one) => isOverlapping(one.source, source));
}

/** Returns the places of `before` that `after` no longer mounts for writing. */
export function placesGivenUp(
  before: readonly WrittenPlace[],
  after: readonly WrittenPlace[],
): WrittenPlace[] {
  return before.filter((place) => after.every((one) => one.source !== place.source));
}

/** For people: `/srv/db`, `volume shop_data`. */
export function placeText({ source }: Pick<WrittenPlace, 'source'>): string {
  return source.startsWith('/') ? source : `volume ${source}`;
}

function lenderNames(spec: Pick<Service, 'volumes_from'>): string[] {
  return volumesSourcesOf(spec).flatMap((one) =>
    one.kind === 'service' && !one.isReadOnly ? one.name : [],
  );
}

function placesOf({ name, spec, volumeOf }: Writer): WrittenPlace[] {
  return (spec.volumes ?? []).filter(isWrittenData).flatMap((mount) => {
    const volume = mount.type === 'volume' && mount.source ? volumeOf(mount.source) : undefined;
    const top = pathOf(mount) ?? boundDevice(volume?.options) ?? volume?.name;
    if (top === undefined) return [];
    return {
      source: cleanPath(`${top}/${mount.volume?.subpath ?? ''}`).replace(
        /\{\{\s*\.Service\.\w+\s*\}\}/g,
        name,
      ),
      target: cleanPath(mount.target ?? ''),
      isLocalPath: pathOf(mount) !== null && !isDeclaredShared(mount),
    };
  });
}
