import { defaultPorts } from '../../base/ports.ts';
import { volumesSourcesOf } from '../services/borrowed.ts';
import { projectLabel } from '../services/compose-labels.ts';
import { isApiSocket } from '../services/docker-socket.ts';
import { addressOptionOf, isForwardingDriver } from '../services/log-driver.ts';
import { overlayPortsDefault } from '../node-network.ts';
import type { Logging, Mount, Network, StringMap } from '../project.ts';
import { timeZoneFiles } from '../data/mount-kinds.ts';
import { isOwnPath } from './own-paths.ts';
import { normalValue, type Permit, type PermitKind, portRange } from './permits.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import { hostsOf, routesOf } from '../ingress/routes.ts';

/**
 * What a value needs. Whether a name is the project's own is decided later, with the store. `service`: what the
 * containers of this service have. `name`: a new name for a container.
 */
export type Wanted = Permit | { readonly kind: 'service' | 'name'; readonly value: string };

export type Place = {
  readonly projectName: string;
  /** The sources of bind mounts whose files are sent with the deployment. */
  readonly deployedPaths: ReadonlySet<string>;
  /** The directory in which the project may mount anything. */
  readonly ownDir?: string | undefined;
};

/** NOTE: the value has the type that model/project-shape.ts gives its key. */
export type Rule<Value = never> = (value: Value, place: Place) => readonly Wanted[];

export function need(kind: PermitKind, value: string = ''): Permit[] {
  return [{ kind, value: normalValue(kind, value) }];
}

/** Those that every container has, unless it drops them. */
const usualCapabilities: readonly string[] = (
  'CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP ' +
  'NET_BIND_SERVICE NET_RAW SYS_CHROOT MKNOD AUDIT_WRITE SETFCAP'
).split(' ');

export const capabilityRule: Rule<string> = (name) =>
  need('capability', name).filter(({ value }) => !usualCapabilities.includes(value));

export function namespaceRule(name: string, ...own: readonly string[]): Rule<string> {
  return (mode) => {
    if (own.includes(mode)) return [];
    const [, kind, value = ''] = /^(service|container):(.*)$/s.exec(mode) ?? [];
    return kind === 'service' || kind === 'container' ? [{ kind, value }] : need('namespace', name);
  };
}

export const volumesFromRule: Rule<string> = (text) =>
  volumesSourcesOf({ volumes_from: [text] }).map(({ kind, name }) => ({ kind, value: name }));

export const securityOptionRule: Rule<string> = (text) => {
  const option = text.replace(/^([\w-]+):/, '$1=');
  if (/^(?:no-new-privileges(?:=\w*)?|seccomp=builtin|apparmor=docker-default)$/.test(option)) return [];
  return need('security-opt', /^seccomp=\s*\{/.test(option) ? 'seccomp=custom' : option);
};

export const mountRule: Rule<Mount> = ({ type, source = '', read_only: isReadOnly, bind }, place) => {
  if (type === 'image') return need('image', source);
  if (type === 'volume' || type === 'tmpfs' || isOwnPath(source, place.ownDir)) return [];
  if (isReadOnly === true && timeZoneFiles.includes(source)) return [];
  if (isApiSocket(source)) return need('api-socket');
  // Projects with the same files share one copy.
  if (isReadOnly === true && place.deployedPaths.has(source)) return [];
  return need(isReadOnly === true && bind?.recursive !== 'writable' ? 'path-ro' : 'path', source);
};

const tmpfsOption =
  /^(?:|r[ow]|(?:no)?(?:exec|suid|atime)|nodev|relatime|(?:size|mode|uid|gid|nr_inodes)=[\w.%]+)$/;

export const tmpfsRule: Rule<string> = (text) => {
  const options = text.includes(':') ? text.slice(text.indexOf(':') + 1).split(',') : [];
  return options.every((one) => tmpfsOption.test(one)) ? [] : need('key', 'tmpfs');
};

/** The options of the local driver are those of mount(8). */
export function volumeOptionNeeds({ type = '', o = '', device = '' }: StringMap): Permit[] {
  if (type === '' && o === '' && device === '') return [];
  const words = o.split(',');
  if (words.includes('bind') || words.includes('rbind')) return need('path', device);
  if (type === 'tmpfs' && words.every((one) => tmpfsOption.test(one))) return [];
  const server = words.findLast((one) => /^(?:addr|ip)=/.test(one));
  return need('storage', [type, device, ...(server === undefined ? [] : [server])].join(','));
}

/** A subnet of the user's choice could take over addresses that the host or other projects talk to. */
export const subnetRule: Rule<string> = (subnet) => need('subnet', subnet);

export function networkDriverNeeds({
  driver = '',
  driver_opts: options,
}: Pick<Network, 'driver' | 'driver_opts'>): Permit[] {
  return ['', 'default', 'bridge', 'overlay'].includes(driver)
    ? []
    : need('interface', options?.['parent'] ?? driver);
}

/** The cluster, the web UI, webhooks, and Docker's own. */
const nodePorts = [
  ...Object.values(overlayPortsDefault),
  ...Object.values(defaultPorts),
  2375,
  2376,
  4789,
  7946,
];

export const publishedRule: Rule<string> = (text) => {
  const { first, last } = portRange(text);
  const isOfNode = (first < 1024 && last > 0) || nodePorts.some((port) => first <= port && port <= last);
  return isOfNode ? need('port', text) : [];
};

/** The daemon sends the lines, from the host's network and with its files. */
export const loggingRule: Rule<Logging> = ({ driver = '', options = {} }) => {
  if (['', 'local', 'json-file', 'none'].includes(driver)) return [];
  const address = isForwardingDriver(driver) ? options[addressOptionOf(driver)] : undefined;
  const files = Object.entries(options).filter(([name]) => /-tls-(?!.*verify)/.test(name));
  return [
    ...need('log', address === undefined ? driver : `${driver},${withoutLogins(address)}`),
    ...files.flatMap(([, path]) => need('path-ro', path)),
  ];
};

/** Labels by which Flotilla and other tools find an application, and by which proxies route domains. */
export function labelNeeds(labels: StringMap, { projectName }: Pick<Place, 'projectName'>): Permit[] {
  const names = Object.entries(labels).flatMap(([name, value]) => {
    if (name === projectLabel || name === 'com.docker.stack.namespace')
      return value === projectName ? [] : [name];
    if (/^(?:io\.flotilla|com\.docker\.swarm)\./.test(name)) return [name];
    const proxy = /^(?:traefik\.|caddy)/i.exec(name)?.[0].toLowerCase();
    return proxy === undefined ? [] : [`${proxy}*`];
  });
  return [...new Set(names)].flatMap((name) => need('label', name));
}

/** Raising these takes the CPU from everything else. */
export function limitNeeds(names: readonly string[]): Permit[] {
  return names
    .filter((name) => /^(?:rtprio|nice)$/i.test(name))
    .flatMap((name) => need('key', `ulimits.${name}`));
}

/** The daemon downloads it, from the host's network. */
export function downloadNeeds(url: string): Permit[] {
  const host = url.includes('://')
    ? URL.parse(url)?.hostname
    : /^(?:[^@/:]+@)?([^@/:]+)[:/]/.exec(url)?.[1];
  return need('download', host || '*');
}

/** The domains of `x-ingress`. */
export const routesRule: Rule<unknown> = (routes) =>
  routesOf({ command: null, entrypoint: null, 'x-ingress': routes })
    .flatMap(hostsOf)
    .flatMap((host) => need('domain', host));
