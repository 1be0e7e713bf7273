import { isWithin } from '../../../base/absolute-path.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Mount, Service } from '../../../model/project.ts';
import { revisionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { versionsOf } from '../revisions.ts';
import { presentVersion } from '../versions.ts';
import type { ComparedChange, Sparing } from './change.ts';

/** A mount that a service has now. */
type PresentMount = {
  readonly service: ServiceObject;
  readonly mount: Mount;
  /** The target of the mount that would take its place. */
  readonly formerTarget?: string;
};

/** Leaves a whole service as it is. */
export function sparingService(view: View, service: ServiceObject): Sparing {
  return { part: `service ${service.name}`, apply: (one) => withPresentService(view, one, service) };
}

/** Gives the former code a present mount. The services that share its files keep their mounts of them, too. */
export function sparingMount(change: ComparedChange, kept: PresentMount): Sparing {
  const { service, mount } = kept;
  const ofOthers = change.present.flatMap((other) =>
    (other.spec.volumes ?? [])
      .filter(({ type, source }) => other !== service && type === mount.type && source === mount.source)
      .filter((one) => mountAt(change.next.get(other.name), targetOf(one)) !== undefined)
      .map((one) => ({ service: other, mount: one })),
  );
  return {
    part: `the mount of ${service.name} at ${targetOf(mount)}`,
    apply: (deployment) =>
      [kept, ...ofOthers].reduce((all, one) => withMount(change, all, one), deployment),
  };
}

/** Names the mount of a service as a part of the compose file. */
export function mountPathOf({ name }: ServiceObject, target: string): string {
  return `services.${name}.volumes[${target}]`;
}

export function isMountOf(serviceName: string, path: string): boolean {
  return path.startsWith(`services.${serviceName}.volumes[`);
}

export function mountAt(spec: Service | undefined, target: string): Mount | undefined {
  return spec?.volumes?.find((one) => targetOf(one) === target);
}

function targetOf({ target = '' }: Mount): string {
  return cleanPath(target);
}

function withMount(
  { history }: ComparedChange,
  deployment: PreparedDeployment,
  { service: { name }, mount, formerTarget = targetOf(mount) }: PresentMount,
): PreparedDeployment {
  const { project, versions } = deployment;
  const spec = project.services[name];
  // The whole service may have been spared already.
  if (spec === undefined || versions?.[name] !== undefined) return deployment;
  const { [name]: _outdated, ...serviceHashes } = deployment.serviceHashes;
  const hidesIt = (target: string): boolean =>
    target === targetOf(mount) || (target === formerTarget && isWithin(targetOf(mount), target));
  const others = (spec.volumes ?? []).filter((one) => !hidesIt(targetOf(one)));
  const declared = Object.entries(history[0]?.volumes ?? {}).filter(([key]) => key === mount.source);
  return {
    ...deployment,
    serviceHashes,
    project: {
      ...project,
      services: { ...project.services, [name]: { ...spec, volumes: [...others, mount] } },
      volumes: { ...project.volumes, ...Object.fromEntries(declared) },
    },
  };
}

/** Gives a service its present version, with the volumes and networks that this needs. */
function withPresentService(
  view: View,
  deployment: PreparedDeployment,
  service: ServiceObject,
): PreparedDeployment {
  const { project, options, versions, serviceHashes } = deployment;
  const { name, spec, specHash, refs, replicas, composeHash = '' } = service;
  const revision = revisionsOfProject(view, project.name).find(
    (one) => versionsOf(view, one)[name]?.specHash === specHash,
  );
  const volumes = Object.entries(revision?.volumes ?? {}).filter(([key]) =>
    Object.hasOwn(refs.volumes, key),
  );
  const spared: PreparedDeployment = {
    ...deployment,
    project: {
      ...project,
      services: { ...project.services, [name]: spec },
      networks: { ...revision?.networks, ...project.networks },
      volumes: { ...project.volumes, ...Object.fromEntries(volumes) },
    },
    versions: { ...versions, [name]: presentVersion(service) },
    serviceHashes: { ...serviceHashes, [name]: composeHash },
    options: { ...options, scale: { ...options.scale, [name]: replicas } },
  };
  // It can't run without the services that it depends on.
  return servicesOfProject(view, project.name)
    .filter(
      (one) =>
        Object.hasOwn(spec.depends_on ?? {}, one.name) && !Object.hasOwn(project.services, one.name),
    )
    .reduce((all, one) => withPresentService(view, all, one), spared);
}
