import { hideSecrets, isSecretName } from '../../base/hide-secrets.ts';
import { isEqual, isRecord } from '../../base/record.ts';
import { shorten } from '../../base/shorten.ts';
import { bytesSize } from '../../base/units.ts';
import type { ServiceVersion } from '../../model/objects.ts';
import type { Mount, Port, Service } from '../../model/project.ts';
import { routesOf, routeText } from '../../model/ingress/routes.ts';
import { changeText, type FieldChange, type Reader } from '../../model/services/field-change.ts';
import { isLoginKey } from '../lower/logins.ts';
import {
  isDeployedMount,
  isPartKey,
  mountedPathOf,
  withoutSeeds,
  withPathsOf,
} from '../lower/project-files.ts';
import { stableText } from './stable-text.ts';

/** Keys that don't affect containers. */
const unrelated: ReadonlySet<string> = new Set([
  'build',
  'pull_policy',
  'scale',
  'depends_on',
  'develop',
  'env_file',
  'label_file',
  'profiles',
  'deploy.replicas',
]);

/** Lists in which the position of an item matters. */
const commands: ReadonlySet<string> = new Set(['command', 'entrypoint', 'healthcheck.test']);

/** The name of a variable, a label or an option, in the path of a field. */
const ownName = /(?<=^(?:environment|(?:deploy\.)?labels|\w+\.options)\.).*/;

/** The fields whose values viewers see. Any other field may hold a password, also one that is added later. */
const publicFields = [
  /^(image|ports|volumes|x-ingress|schedule|restart|user|working_dir|hostname|container_name)$/,
  /^(cpus|mem_limit|mem_reservation|memswap_limit|shm_size|stop_grace_period|stop_signal)$/,
  /^healthcheck\.(interval|timeout|retries|start_period|start_interval|disable)$/,
  /^deploy\.(mode|placement\.constraints|resources\.\w+\.(cpus|memory|pids))$/,
  /^(deploy\.)?labels\./,
];

const textMax = 80;

/**
 * The differences between two definitions of a service, one per field. Omits values that may be secret.
 */
export function changedFields(before: Service, after: Service): FieldChange[] {
  const { ports: oldPorts = [], volumes: oldMounts = [], ...oldRest } = before;
  const { ports = [], volumes: mounts = [], ...rest } = after;
  const [oldRoutes, routes] = [routesOf(before).map(routeText), routesOf(after).map(routeText)];
  return [
    ...differences('', oldRest, rest),
    ...(isSame(oldPorts, ports)
      ? []
      : [listChange('ports', oldPorts.map(portText), ports.map(portText))]),
    ...(isSame(oldMounts, mounts)
      ? []
      : [listChange('volumes', oldMounts.map(mountText), mounts.map(mountText))]),
    ...(isSame(oldRoutes, routes) ? [] : [listChange('x-ingress', oldRoutes, routes)]),
  ];
}

/** `versionDifferences`, one line each. */
export function versionChanges(
  former: ServiceVersion,
  after: ServiceVersion,
  reader?: Reader,
): string[] {
  return versionDifferences(former, after).map((one) => changeText(one, reader));
}

/** Like `changedFields`, but also compares the objects that the definition refers to. */
export function versionDifferences(former: ServiceVersion, after: ServiceVersion): FieldChange[] {
  const before: ServiceVersion = { ...former, ...withPathsOf(former, after) };
  const moved = (kind: keyof ServiceVersion['refs']): string[] =>
    Object.keys(withoutSeeds(after.refs)[kind]).filter(
      (key) => before.refs[kind][key] !== undefined && before.refs[kind][key] !== after.refs[kind][key],
    );
  const images = [before, after].map(({ image }) => image?.id.replace(/^sha256:/, '').slice(0, 12));
  const isMoved = before.spec.image === after.spec.image && images[0] !== images[1];
  const renewed = new Set([
    ...moved('secrets').flatMap((key) => (isLoginKey(key) ? [] : `secret ${key}`)),
    ...moved('configs').map((key) =>
      isPartKey(key) ? `files in ${mountedPathOf(key)}` : `config ${key}`,
    ),
  ]);
  return [
    ...changedFields(before.spec, after.spec),
    ...(isMoved
      ? [
          {
            subject: `image ${after.spec.image}`,
            summary: images.map((id) => id ?? 'unknown').join(' → '),
          },
        ]
      : []),
    ...deliveryChanges(before, after),
    ...moved('networks').map((key) => ({ subject: `network ${key}`, summary: 'recreated' })),
    ...moved('volumes').map((key) => ({ subject: `volume ${key}`, summary: 'a different one' })),
    ...[...renewed].map((subject) => ({ subject, summary: 'new content' })),
  ];
}

/** Files are mounted from their directory on a single node, and copied in a cluster, unless they are too large. */
function deliveryChanges(before: ServiceVersion, after: ServiceVersion): FieldChange[] {
  const mounted = new Set(before.spec.volumes?.map(stableText));
  return (after.spec.volumes ?? []).flatMap((mount) => {
    const isDeployed = isDeployedMount(after.refs, mount);
    const wasMounted = mounted.has(stableText(mount));
    if (!wasMounted || isDeployed === isDeployedMount(before.refs, mount)) return [];
    const how = isDeployed ? 'copied to the nodes instead of mounted' : 'mounted instead of copied';
    return [{ subject: `files in ${mount.source ?? ''}`, summary: how }];
  });
}

function differences(path: string, before: unknown, after: unknown): FieldChange[] {
  const isForeign = path.startsWith('x-') && !/^x-(reload$|autoscale|canary)/.test(path);
  if (unrelated.has(path) || isForeign || isSame(before ?? null, after ?? null)) return [];
  if (isFields(before) && isFields(after)) {
    const keys = [...new Set([...Object.keys(before ?? {}), ...Object.keys(after ?? {})])].sort();
    return keys.flatMap((key) =>
      differences(path === '' ? key : `${path}.${key}`, before?.[key], after?.[key]),
    );
  }
  if (path === 'triggers.schedule') return differences('schedule', firstOf(before), firstOf(after));
  // A plan may end up in a log that many people read. Any part of a URL can be a secret, as that of a webhook is.
  const name = ownName.exec(path)?.[0] ?? '';
  const [former, next] = [hideSecrets(before), hideSecrets(after)];
  if (isSecretName(name) || /_url$/i.test(name) || isSame(former, next))
    return [{ subject: path, summary: 'changed' }];
  if (!commands.has(path) && (Array.isArray(before) || Array.isArray(after)))
    return [listChange(path, itemsOf(former), itemsOf(next))];
  const isSize = !path.startsWith('x-') && /(memory|mem_\w+|memswap_limit|shm_size)$/.test(path);
  const text = (value: unknown): string =>
    isSize && Number(value) > 0 ? bytesSize(Number(value)) : textOf(value);
  return [valueChange(path, text(former), text(next))];
}

function valueChange(path: string, before: string, after: string): FieldChange {
  const isPublic = publicFields.some((one) => one.test(path));
  return { subject: path, summary: 'changed', values: `${before} → ${after}`, isPublic };
}

function isSame(before: unknown, after: unknown): boolean {
  return isEqual(before ?? null, after ?? null);
}

function firstOf(list: unknown): unknown {
  return Array.isArray(list) ? list[0] : undefined;
}

function isFields(value: unknown): value is Readonly<Record<string, unknown>> | undefined {
  return value === undefined || isRecord(value);
}

function itemsOf(list: unknown): string[] {
  return Array.isArray(list) ? list.map((one) => (typeof one === 'string' ? one : stableText(one))) : [];
}

function listChange(path: string, before: readonly string[], after: readonly string[]): FieldChange {
  const [former, next] = [new Set(before), new Set(after)];
  const gone = before.filter((one) => !next.has(one)).join(', ');
  const added = after.filter((one) => !former.has(one)).join(', ');
  if (gone === '' && added === '') return { subject: path, summary: 'other options or order' };
  return valueChange(path, shorten(gone || 'none', textMax), shorten(added || 'none', textMax));
}

function portText({ host_ip: hostIp, published, target, protocol }: Port): string {
  const host = hostIp === undefined ? '' : `${hostIp}:`;
  return `${host}${published === undefined ? '' : `${published}:`}${target}/${protocol ?? 'tcp'}`;
}

function mountText({ source, target, read_only: isReadOnly }: Mount): string {
  return `${source === undefined ? '' : `${source}:`}${target ?? ''}${isReadOnly === true ? ':ro' : ''}`;
}

function textOf(value: unknown): string {
  if (value === undefined || value === null) return 'unset';
  if (Array.isArray(value)) return shorten(value.map(String).join(' '), textMax);
  return shorten(typeof value === 'string' ? value : stableText(value), textMax);
}
