import type { JsonRecord } from '../base/record.ts';
import { type Conversion, selectorOf, unlessEmpty, type Workload } from './conversion.ts';
import { isLabelKey, isLabelValue } from './names.ts';

const hostLabel = 'kubernetes.io/hostname';
const nodeLabels = new Map([
  ['node.hostname', hostLabel],
  ['node.platform.os', 'kubernetes.io/os'],
  ['node.platform.arch', 'kubernetes.io/arch'],
]);
const architectures = new Map([
  ['x86_64', 'amd64'],
  ['aarch64', 'arm64'],
]);

/** The fields of a pod that choose its node. */
export function placementOf(conversion: Conversion, workload: Workload): JsonRecord {
  const { service, list } = workload;
  const { preferences = [], max_replicas_per_node: most = 0 } = service.deploy?.placement ?? {};
  const labelSelector = { matchLabels: selectorOf(conversion, workload) };
  if (most > 1) list(['deploy', 'placement', 'max_replicas_per_node'], 'only 1 can be carried over');
  const spreadKeys = preferences.flatMap(({ spread = '' }, index) => {
    const key = nodeLabelOf(spread);
    if (key === null) list(['deploy', 'placement', 'preferences', index], 'nodes have no such label');
    return key ?? [];
  });
  const matchExpressions = requirementsOf(workload);
  const required = (value: unknown): JsonRecord => ({
    requiredDuringSchedulingIgnoredDuringExecution: value,
  });
  const spread = { maxSkew: 1, whenUnsatisfiable: 'ScheduleAnyway', labelSelector };
  return {
    affinity: unlessEmpty({
      nodeAffinity:
        unlessEmpty(matchExpressions) && required({ nodeSelectorTerms: [{ matchExpressions }] }),
      podAntiAffinity: most === 1 ? required([{ labelSelector, topologyKey: hostLabel }]) : undefined,
    }),
    topologySpreadConstraints: unlessEmpty(
      [...new Set(spreadKeys)].map((topologyKey) => ({ ...spread, topologyKey })),
    ),
  };
}

function requirementsOf({ service, list }: Workload): JsonRecord[] {
  const constraints = (service.deploy?.placement.constraints ?? []).flatMap((text, index) => {
    const found = requirementOf(text);
    if (found === null)
      list(
        ['deploy', 'placement', 'constraints', index],
        'nodes have no such label, so the pod can run on any',
      );
    return found === null ? [] : [found];
  });
  const [os, architecture] = service.platform?.includes('/') ? service.platform.split('/') : [];
  if (service.platform !== undefined && os === undefined)
    list(['platform'], 'write it as OS/ARCHITECTURE');
  const platform =
    os === undefined ? [] : [`node.platform.os==${os}`, `node.platform.arch==${architecture}`];
  return [...constraints, ...platform.map(requirementOf).filter((one) => one !== null)];
}

function requirementOf(constraint: string): JsonRecord | null {
  const [left = '', operator, right = ''] = constraint.split(/(==|!=)/).map((one) => one.trim());
  const key = nodeLabelOf(left);
  if (key === null || operator === undefined || !isLabelValue(right)) return null;
  const value = key === 'kubernetes.io/arch' ? (architectures.get(right) ?? right) : right;
  return { key, operator: operator === '==' ? 'In' : 'NotIn', values: [value] };
}

function nodeLabelOf(key: string): string | null {
  const label = nodeLabels.get(key.toLowerCase()) ?? /^node\.labels\.(.+)/i.exec(key)?.[1] ?? '';
  return isLabelKey(label) ? label : null;
}
