import { add, type Conversion, type ConvertInput, type Gap, type Manifest } from './conversion.ts';
import { reserveDataNames } from './data.ts';
import { addIngress } from './ingress.ts';
import { Names, validName } from './names.ts';
import { addAliases, addServices } from './services.ts';
import { listedKeys } from './verdicts.ts';
import { addWorkload, kindOf } from './workload.ts';

export type Converted = {
  readonly namespace: string;
  /** By the name of a file. In the order of these names, an object comes after those that it needs. */
  readonly files: ReadonlyMap<string, Manifest>;
  readonly gaps: readonly Gap[];
};

/** Converts a project to objects of Kubernetes, in a namespace of its own. */
export function convertProject(input: ConvertInput): Converted {
  const { project } = input;
  const conversion: Conversion = {
    ...input,
    namespace: validName(project.name),
    names: new Names(),
    manifests: new Map(),
    gaps: listedKeys(project),
    workloads: new Map(),
  };
  const { names, gaps, workloads, namespace, manifests } = conversion;
  names.reserve('Service', Object.keys(project.services));
  names.reserve('network', Object.keys(project.networks ?? {}));
  reserveDataNames(conversion);
  for (const [key, service] of Object.entries(project.services)) {
    if (service.provider !== undefined) continue;
    workloads.set(key, {
      key,
      service,
      name: names.of('Service', key),
      kind: kindOf(project, key, service),
      list: (path, reason) => void gaps.push({ path: ['services', key, ...path], reason }),
    });
  }
  add(conversion, { kind: 'Namespace', name: namespace }, {});
  // Aliases come first, since no other name will do for them.
  for (const step of [addAliases, addServices, addIngress, addWorkload])
    for (const workload of workloads.values()) step(conversion, workload);
  const files = [...manifests.values()].map((one) => [fileNameOf(one), one] as const);
  return {
    namespace,
    files: new Map(files.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    gaps: [...new Map(gaps.map((one) => [JSON.stringify(one), one])).values()],
  };
}

/** Jobs are last, because one that waits for a workload which doesn't exist yet fails for good. */
const stages: Readonly<Record<string, number>> = {
  Namespace: 0,
  Deployment: 2,
  StatefulSet: 2,
  DaemonSet: 2,
  Job: 3,
  CronJob: 3,
};

function fileNameOf({ kind, metadata }: Manifest): string {
  return `${stages[kind] ?? 1}-${metadata.name}.${kind.toLowerCase()}.yaml`;
}
