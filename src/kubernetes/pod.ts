import { parseIp } from '../base/cidr.ts';
import type { JsonRecord } from '../base/record.ts';
import { sha256Hex } from '../base/sha256.ts';
import type { Service } from '../model/project.ts';
import { containerOf, idOf, stepsOf } from './container.ts';
import { type Conversion, secondsOf, selectorOf, unlessEmpty, type Workload } from './conversion.ts';
import { mountsOf } from './mounts.ts';
import { isDnsLabel, isDnsName, isLabelKey, splitLabels } from './names.ts';
import { placementOf } from './placement.ts';
import { addPolicies, networkLabelsOf } from './policies.ts';
import { containerPortsOf } from './services.ts';
import { privateVariablesOf } from './variables.ts';
import { waitsOf } from './waits.ts';

/** The template of a workload's pods. Adds the objects that they refer to. */
export function podOf(conversion: Conversion, workload: Workload, restartPolicy: string): JsonRecord {
  const { service } = workload;
  const mounts = mountsOf(conversion, workload);
  const volumeMounts = unlessEmpty(mounts.volumeMounts);
  const waits = waitsOf(conversion, workload);
  const steps = stepsOf(conversion, workload).map((step) => ({ ...step, volumeMounts }));
  addPolicies(conversion, workload, { needsApiServer: waits.containers.length > 0 });
  return {
    metadata: podMetadata(conversion, workload, [
      ...mounts.contents,
      ...privateVariablesOf(service).flat(),
    ]),
    spec: {
      restartPolicy,
      containers: [
        { ...containerOf(conversion, workload), ports: containerPortsOf(workload), volumeMounts },
      ],
      initContainers: unlessEmpty([...waits.containers, ...steps]),
      volumes: unlessEmpty([...mounts.volumes, ...waits.volumes]),
      serviceAccountName: waits.serviceAccountName,
      automountServiceAccountToken: false,
      // A Service `db` would set DB_PORT to a URL, which many programs read as their own setting.
      enableServiceLinks: false,
      terminationGracePeriodSeconds: secondsOf(service.stop_grace_period),
      runtimeClassName: runtimeOf(workload),
      securityContext: podSecurity(workload),
      ...namespacesOf(workload),
      ...resolverOf(workload),
      ...placementOf(conversion, workload),
    },
  };
}

/** The pods are replaced when the `contents` of their ConfigMaps and Secrets change. */
function podMetadata(
  conversion: Conversion,
  workload: Workload,
  contents: readonly string[],
): JsonRecord {
  const { service, list } = workload;
  const { labels, annotations } = splitLabels(service.labels, (key, reason) =>
    list(['labels', key], reason),
  );
  const own = Object.entries(service.annotations ?? {}).filter(([key]) => {
    if (!isLabelKey(key)) list(['annotations', key], 'Kubernetes rejects this key');
    return isLabelKey(key);
  });
  return {
    labels: { ...labels, ...networkLabelsOf(conversion, workload), ...selectorOf(conversion, workload) },
    annotations: unlessEmpty({
      ...annotations,
      ...Object.fromEntries(own),
      'flotilla.io/files': contents.length === 0 ? undefined : sha256Hex(contents.join(' ')),
    }),
  };
}

function runtimeOf({ service: { runtime }, list }: Workload): string | undefined {
  if (runtime === undefined || runtime === 'runc' || runtime === 'crun') return undefined;
  const isValid = isDnsName(runtime);
  list(
    ['runtime'],
    isValid ? `create the RuntimeClass ${runtime} yourself` : 'Kubernetes rejects this name',
  );
  return isValid ? runtime : undefined;
}

/** Source: Kubernetes, "Using sysctls in a Kubernetes Cluster". A kubelet refuses pods with others by default. */
const safeSysctls = [
  'kernel.shm_rmid_forced',
  ...`ip_local_port_range ip_local_reserved_ports ip_unprivileged_port_start ping_group_range tcp_syncookies
    tcp_fin_timeout tcp_keepalive_time tcp_keepalive_intvl tcp_keepalive_probes`
    .split(/\s+/)
    .map((name) => `net.ipv4.${name}`),
];

function podSecurity({ service, list }: Workload): JsonRecord {
  const groups = (service.group_add ?? []).flatMap((group, index) => {
    if (idOf(group) === undefined) list(['group_add', index], 'Kubernetes takes only numbers');
    return idOf(group) ?? [];
  });
  const sysctls = Object.entries(service.sysctls ?? {}).flatMap(([name, value]) => {
    const isOfNode = (name.startsWith('net.') ? service.network_mode : service.ipc) === 'host';
    if (safeSysctls.includes(name) && !isOfNode) return [{ name, value }];
    list(['sysctls', name], 'nodes refuse a pod that sets it, unless they are told otherwise');
    return [];
  });
  return {
    // Without it, a pod has no filter of system calls, unlike a container here.
    seccompProfile: { type: 'RuntimeDefault' },
    ...volumeGroupOf(service),
    supplementalGroups: unlessEmpty(groups),
    sysctls: unlessEmpty(sysctls),
  };
}

/** A claim belongs to root. This lets another user write to it. */
function volumeGroupOf({ user = '', volumes = [] }: Service): JsonRecord {
  const [uid, gid = uid] = user.split(':').map(idOf);
  const isWriting = volumes.some((one) => one.type === 'volume' && one.source && one.read_only !== true);
  return isWriting && uid !== undefined && uid > 0
    ? { fsGroup: gid, fsGroupChangePolicy: 'OnRootMismatch' }
    : {};
}

function namespacesOf({ service, list }: Workload): JsonRecord {
  for (const key of ['network_mode', 'pid', 'ipc'] as const)
    if (!['', 'host', 'none', 'bridge', 'default', 'private'].includes(service[key] ?? ''))
      list([key], 'each service has its own pods, which share no namespaces');
  const isOnHost = service.network_mode === 'host';
  return {
    hostNetwork: isOnHost || undefined,
    dnsPolicy: isOnHost ? 'ClusterFirstWithHostNet' : undefined,
    hostPID: service.pid === 'host' || undefined,
    hostIPC: service.ipc === 'host' || undefined,
    // The first process is then the pod's own, which reaps orphans.
    shareProcessNamespace: (service.init === true && service.pid !== 'host') || undefined,
  };
}

function resolverOf({ service, kind, list }: Workload): JsonRecord {
  const { hostname = '' } = service;
  const hasHostname = isDnsLabel(hostname) && kind !== 'StatefulSet';
  if (hostname !== '' && !hasHostname)
    list(
      ['hostname'],
      kind === 'StatefulSet' ? 'a StatefulSet names its pods' : 'Kubernetes rejects this name',
    );
  const hostAliases = (service.extra_hosts ?? []).flatMap((entry) => {
    const [host = '', ip = ''] = entry.toLowerCase().split('=');
    if (isDnsName(host) && parseIp(ip) !== null) return [{ ip, host }];
    list(['extra_hosts'], `${entry}: Kubernetes needs a DNS name and an IP address`);
    return [];
  });
  const searches = (service.dns_search ?? []).filter((domain, index) => {
    if (!isDnsName(domain)) list(['dns_search', index], 'Kubernetes rejects this name');
    return isDnsName(domain);
  });
  const options = (service.dns_opt ?? [])
    .map((one) => one.split(':'))
    .map(([name, value]) => ({ name, value }));
  const byIp = [...Map.groupBy(hostAliases, (one) => one.ip)];
  return {
    hostname: hasHostname ? hostname : undefined,
    hostAliases: unlessEmpty(
      byIp.map(([ip, hosts]) => ({ ip, hostnames: hosts.map((one) => one.host) })),
    ),
    dnsConfig: unlessEmpty({ searches: unlessEmpty(searches), options: unlessEmpty(options) }),
  };
}
