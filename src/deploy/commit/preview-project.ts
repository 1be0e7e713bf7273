import { isRecord } from '../../base/record.ts';
import { parentInName } from '../../model/confine/names.ts';
import { readRoute, routesOf } from '../../model/ingress/routes.ts';
import type { Project, Service } from '../../model/project.ts';
import { imageNameOf } from '../../model/services/names.ts';
import { replicasIn } from '../../model/services/service-kinds.ts';
import { isolatedProject, ownNames, type Place } from './isolated-project.ts';

/** The extensions that only concern a service's own containers. The others scale it, or copy its data. */
const keptExtensions: readonly string[] = ['triggers', 'x-timeout', 'x-reload'];

/**
 * What a preview runs in place of the project in its files: an isolated copy, with its own names for secrets, configs
 * and built images. Its routes are at and below `host`; if that is "", it has none.
 */
export function previewProject(project: Project, host: string, place: Place): Project {
  const copy = isolatedProject(project, { name: project.name, hasEgress: true, ...place });
  const images = imageNames(project);
  const hosts = host === '' ? new Map<string, string>() : previewHosts(project, host);
  const services = Object.entries(project.services).map(([name, given]): [string, Service] => {
    const { resources = {}, placement = {}, ...deploy } = given.deploy ?? {};
    const replicas = Math.min(replicasIn(given), 1);
    const isGlobal = given.deploy?.mode?.startsWith('global') === true;
    const service: Service = {
      ...(copy.services[name] ?? given),
      ...Object.fromEntries(Object.entries(given).filter(([key]) => keptExtensions.includes(key))),
      ...movedRoutes(given, hosts),
      deploy: { ...deploy, resources, placement, ...(isGlobal ? {} : { replicas }) },
    };
    return [name, withImages(service, { built: builtName(project, name), images })];
  });
  // An external one keeps its name, so it needs a permit.
  const named = <One extends { readonly external?: unknown }>(one: One, name: string): One =>
    one.external === true ? one : { ...one, name };
  return {
    ...copy,
    services: Object.fromEntries(services),
    secrets: ownNames(project.name, project.secrets, named),
    configs: ownNames(project.name, project.configs, named),
  };
}

/** The part before the slash makes it the preview's own image, whatever other previews are called. */
function builtName({ name }: Project, serviceName: string): string {
  return `${name}/${(serviceName.toLowerCase().match(/[a-z\d]+/g) ?? ['service']).join('-')}`;
}

/** The name that an image has in production → its name in the preview. */
export function imageNames(project: Project): ReadonlyMap<string, string> {
  const production = { ...project, name: parentInName(project.name) ?? project.name };
  return new Map(
    Object.entries(project.services).flatMap(([name, { build }]) =>
      (build === undefined
        ? []
        : [imageNameOf(production, name), imageNameOf(project, name), ...(build.tags ?? [])]
      ).map((image) => [withoutLatest(image), builtName(project, name)] as const),
    ),
  );
}

function withoutLatest(image: string): string {
  return image.replace(/:latest$/, '');
}

function withImages(
  service: Service,
  { built, images }: { readonly built: string; readonly images: ReadonlyMap<string, string> },
): Service {
  const renamed = (image: string): string => images.get(withoutLatest(image)) ?? image;
  const { build, image, volumes = [], pre_start: hooks } = service;
  const { tags: _tags, cache_from: _from, cache_to: _to, ...ownBuild } = build ?? {};
  return {
    ...service,
    ...(image === undefined ? {} : { image: renamed(image) }),
    ...(build === undefined ? {} : { image: built, build: ownBuild }),
    volumes: volumes.map((one) =>
      one.type === 'image' ? { ...one, source: renamed(one.source ?? '') } : one,
    ),
    ...(hooks && {
      pre_start: hooks.map((one) => (one.image ? { ...one, image: renamed(one.image) } : one)),
    }),
  };
}

/** The application's main host becomes `host`, and `api.example.com` becomes `api.HOST`. */
function previewHosts(project: Project, host: string): Map<string, string> {
  const rank = (one: string): number =>
    (one.startsWith('*.') ? 1000 : 0) + one.replace(/^www\./, '').split('.').length;
  const all = Object.values(project.services).flatMap((one) => routesOf(one).map((route) => route.host));
  const hosts = new Map<string, string>();
  for (const one of [...new Set(all)].sort().sort((a, b) => rank(a) - rank(b))) {
    const [first = ''] = one.split('.');
    const isMain = hosts.size === 0 && first !== '*';
    const usual = isMain ? host : `${first}.${host}`;
    const isTaken = [...hosts.values()].includes(usual);
    hosts.set(one, isTaken ? `${first}.${hosts.size + 1}.${host}` : usual);
  }
  return hosts;
}

/** A route with a mistake stays as it is, so that the daemon reports the mistake. */
function movedRoutes({ 'x-ingress': given }: Service, hosts: ReadonlyMap<string, string>): object {
  if (!Array.isArray(given) || hosts.size === 0) return {};
  const moved = given.map((route: unknown) => {
    const host = isRecord(route) ? hosts.get(readRoute(route).route?.host ?? '') : undefined;
    if (!isRecord(route) || host === undefined) return route;
    // A preview doesn't get the credentials for production's DNS records.
    const { redirect_from: _others, dns: _dns, tls = 'auto', ...rest } = route;
    // Production's own certificate is not valid for this host.
    const issued = host.startsWith('*.') ? 'internal' : 'auto';
    return { ...rest, host, tls: tls === 'off' || tls === 'internal' ? tls : issued };
  });
  return { 'x-ingress': moved };
}
