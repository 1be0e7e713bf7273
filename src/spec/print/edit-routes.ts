import { type Document, isMap, isSeq, type YAMLMap } from 'yaml';
import type { JsonRecord } from '../../base/record.ts';
import { addressOf } from '../../model/ingress/routes.ts';
import { editableDocument } from './editable-document.ts';

/** `isFollowing`: the port is a guess, and gives way to the one that the service exposes. */
type Route = {
  readonly service: string;
  readonly host: string;
  readonly port: number;
  readonly isFollowing?: boolean;
};

type WrittenRoute = { readonly service: string; readonly host: string; readonly keys: JsonRecord };

const routesKey = 'x-ingress';
/** NOTE: stored override files have this comment, so it must never change. */
const followingNote = ' While this comment is here, the port follows `expose`.';

/**
 * Adds a route to the text of a compose file, or gives the host's only route another port. Comments and all else stay.
 * null: the text has errors, the host has other routes, or the place of the route is an alias.
 */
export function withRoute(text: string, { service, host, port, isFollowing }: Route): string | null {
  const document = editableDocument(text);
  if (document.errors.length > 0) return null;
  document.contents ??= document.createNode({});
  let parent: unknown = document.contents;
  for (const [key, empty] of [
    ['services', {}],
    [service, {}],
    [routesKey, []],
  ] as const) {
    if (!isMap(parent)) return null;
    if (parent.get(key) == null) parent.set(key, document.createNode(empty));
    parent = parent.get(key);
  }
  if (!isSeq(parent)) return null;
  const [known, another] = routesIn(document).filter((one) => isOfHost(one, host));
  const route = known ?? document.createNode({ host }, { flow: true });
  if (known === undefined) parent.add(route);
  if (another !== undefined || !isMap(route) || !parent.items.includes(route)) return null;
  route.set('port', port);
  if (isFollowing === true || route.comment === followingNote)
    route.comment = isFollowing === true ? followingNote : null;
  return printed(document);
}

/** Removes the routes of a host, and what is left empty. null: the text has no such route. */
export function withoutHost(text: string, host: string): string | null {
  const document = editableDocument(text);
  const services = document.get('services');
  if (document.errors.length > 0 || !isMap(services)) return null;
  const changed = services.items.filter(({ value }) => isMap(value) && removeHost(value, host));
  if (changed.length === 0) return null;
  for (const { key, value } of changed)
    if (isMap(value) && value.items.length === 0) services.delete(key);
  if (services.items.length === 0) document.delete('services');
  return isMap(document.contents) && document.contents.items.length === 0 ? '' : printed(document);
}

/** The hosts of the routes in the text of a compose file. */
export function hostsIn(text: string): string[] {
  return routesIn(editableDocument(text)).flatMap((one) =>
    isMap(one) ? String(one.get('host')).toLowerCase() : [],
  );
}

/** Lets the route of a host follow the port that its service exposes. A host with several routes stays as it is. */
export function withFollowingRoute(text: string, { host, port }: Pick<Route, 'host' | 'port'>): string {
  const document = editableDocument(text);
  const [route, another] = routesIn(document).filter((one) => isOfHost(one, host));
  if (!isMap(route) || another !== undefined) return text;
  route.set('port', port);
  route.comment = followingNote;
  return printed(document);
}

/** The addresses of the routes in the text of a compose file. */
export function addressesIn(text: string): string[] {
  return routesIn(editableDocument(text)).filter(isMap).map(addressIn);
}

/** The addresses of the routes that follow the port which their service exposes. */
export function followingRoutesIn(text: string): string[] {
  return routesIn(editableDocument(text)).flatMap((one) =>
    isMap(one) && one.comment === followingNote ? addressIn(one) : [],
  );
}

/** The routes that one text has, and whose hosts another lacks. A host from a variable may be any host. */
export function droppedRoutes(text: string, next: string): WrittenRoute[] {
  const kept = hostsIn(next);
  const services = editableDocument(text).get('services');
  return (isMap(services) && !kept.some((one) => one.includes('$')) ? services.items : []).flatMap(
    ({ key, value }) => {
      const routes = isMap(value) ? value.get(routesKey) : null;
      return (isSeq(routes) ? routes.items.filter(isMap) : [])
        .map((one) => ({
          service: String(key),
          host: String(one.get('host')).toLowerCase(),
          keys: one.toJSON(),
        }))
        .filter(({ host }) => !kept.includes(host));
    },
  );
}

/** Out: whether the service had a route of this host. */
function removeHost(service: YAMLMap, host: string): boolean {
  const routes = service.get(routesKey);
  if (!isSeq(routes)) return false;
  const others = routes.items.filter((one) => !isOfHost(one, host));
  const hasChanged = others.length < routes.items.length;
  routes.items = others;
  // An empty list with the tag `!override` still means something.
  if (hasChanged && others.length === 0 && routes.tag === undefined) service.delete(routesKey);
  return hasChanged;
}

function routesIn(document: Document): unknown[] {
  const services = document.get('services');
  return (isMap(services) ? services.items : []).flatMap(({ value }) => {
    const routes = isMap(value) ? value.get(routesKey) : null;
    return isSeq(routes) ? routes.items : [];
  });
}

function addressIn(route: YAMLMap): string {
  return addressOf({ host: route.get('host'), path: route.get('path') });
}

function isOfHost(route: unknown, host: string): boolean {
  return isMap(route) && String(route.get('host')).toLowerCase() === host;
}

function printed(document: Document): string {
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
