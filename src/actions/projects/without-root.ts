import type { Diagnostic } from '../../base/diagnostic.ts';
import { problemAt } from '../../base/refusal.ts';
import { unmappedId } from '../../engine/container/unmapped-id.ts';
import { needsRootToMount } from '../../engine/volume/mount-options.ts';
import { isWrittenOutside, pathOf } from '../../model/data/mount-kinds.ts';
import { routesOf } from '../../model/ingress/routes.ts';
import type { Project, Service } from '../../model/project.ts';
import type { Rootless } from '../../os/rootless/user-namespace.ts';

/** What a daemon without root has itself, and can't exceed for a container. */
export type OwnBounds = Rootless & {
  readonly hardLimit: (name: string) => number;
  readonly oomScoreAdj: number;
  /** Whether a path of the host exists for this user, or could be created. */
  readonly isReachable: (path: string) => boolean;
  /** The driver of an existing network. */
  readonly driverOf: (networkName: string) => string | undefined;
};

/** `hint` null: the key has no effect, and the service runs without it. */
type Finding = { readonly key: string; readonly reason: string; readonly hint: string | null };

const hostNamespaces = {
  network_mode: 'remove the key, and publish the ports that the service needs',
  pid: 'remove the key',
  ipc: 'remove the key; for more shared memory, set shm_size',
  cgroup: 'remove the key',
} as const;

/** What a service asks for that needs root. Ports and cgroup controllers are checked as for any daemon. Pure. */
export function needsOfRoot(
  project: Project,
  [name, service]: readonly [name: string, service: Service],
  own: OwnBounds,
): Diagnostic[] {
  const findings = [
    ...Object.entries(hostNamespaces).flatMap(([key, hint]) =>
      Reflect.get(service, key) === 'host'
        ? { key, reason: "a container can't join a namespace of the host", hint }
        : [],
    ),
    ...ulimits(service, own),
    ...networks(project, service, own),
    ...volumes(project, service, own),
    ...routesOf(service).flatMap(({ allow }, index) =>
      allow.length === 0
        ? []
        : {
            key: `x-ingress[${index}].allow`,
            reason: "the proxy can't see clients' addresses",
            hint: 'remove the key',
          },
    ),
    ...withoutEffect(service, own),
  ];
  return [
    ...findings.map(({ key, reason, hint }): Diagnostic => {
      const place = { line: 0, column: 0, path: `services.${name}.${key}` };
      const message = `service ${name}: ${key} ${hint === null ? 'is ignored without' : 'needs'} root: ${reason}`;
      return hint === null
        ? { ...place, severity: 'warning', code: 'CLUSTER_KEY_UNHEEDED', message }
        : { ...place, severity: 'error', code: 'DAEMON_NEEDS_ROOT', message, hint };
    }),
    ...ids(service, own).flatMap(([key, error]) =>
      error === null ? [] : problemAt(`services.${name}.${key}`, error),
    ),
  ];
}

function ulimits({ ulimits: given = {} }: Service, { hardLimit }: OwnBounds): Finding[] {
  return Object.entries(given).flatMap(([name, limit]) => {
    const wanted = typeof limit === 'number' ? limit : (limit.hard ?? limit.soft ?? 0);
    const most = hardLimit(name);
    if ((wanted < 0 ? Infinity : wanted) <= most) return [];
    return {
      key: `ulimits.${name}`,
      reason: `your own hard limit is ${most}`,
      hint: `set at most ${most}, or raise Limit${name.toUpperCase()} with: sudo systemctl edit user@.service`,
    };
  });
}

function networks(project: Project, service: Service, { driverOf }: OwnBounds): Finding[] {
  return Object.keys(service.networks ?? {}).flatMap((key) => {
    const { driver, external, name = key } = project.networks?.[key] ?? {};
    if ((external === true ? driverOf(name) : driver) !== 'macvlan') return [];
    return {
      key: `networks.${key}`,
      reason: 'a macvlan network uses an interface of the host',
      hint: 'use a network without a driver, and publish ports',
    };
  });
}

function volumes(project: Project, { volumes: mounts = [] }: Service, own: OwnBounds): Finding[] {
  return mounts.flatMap((mount, index) => {
    const source = isWrittenOutside(mount) ? pathOf(mount) : null;
    // Read-only files may come with the deployment, and Docker's socket is replaced by the daemon's own.
    if (source !== null && !source.endsWith('.sock') && !own.isReachable(source))
      return {
        key: `volumes[${index}]`,
        reason: `you can neither open nor create ${source}`,
        hint: 'use a named volume, or a directory of your own',
      };
    const volume = mount.type === 'volume' ? project.volumes?.[mount.source ?? ''] : undefined;
    const options = volume?.driver_opts ?? {};
    if (!needsRootToMount(options)) return [];
    return {
      key: `volumes[${index}]`,
      reason: `only root can mount ${options['type']}`,
      hint: 'mount it on the host, and use a bind mount',
    };
  });
}

function withoutEffect(service: Service, { oomScoreAdj }: OwnBounds): Finding[] {
  const { oom_score_adj: score = oomScoreAdj, device_cgroup_rules: rules = [] } = service;
  return [
    ...(score < oomScoreAdj
      ? [{ key: 'oom_score_adj', reason: `the lowest score is ${oomScoreAdj}`, hint: null }]
      : []),
    ...(rules.length > 0
      ? [{ key: 'device_cgroup_rules', reason: 'your own permissions apply', hint: null }]
      : []),
  ];
}

/** Names are looked up in the image, when the container is created. */
function ids({ user = '', group_add: groups = [] }: Service, own: Rootless) {
  const [uid = 0, gid = 0] = user.split(':').map(Number);
  return [
    ['user', unmappedId({ uid, gid }, own)],
    ['group_add', unmappedId({ uid: 0, gid: 0, additionalGids: groups.map(Number) }, own)],
  ] as const;
}
