import { base64FromBytes } from '../base/base64.ts';
import type { JsonRecord } from '../base/record.ts';
import type { NullableStringMap, Service } from '../model/project.ts';
import { add, type Conversion, type Path, unlessEmpty, type Workload } from './conversion.ts';
import { filesBody } from './data.ts';

/** Kubernetes replaces `$(NAME)` and `$$` in commands, probes and variables, but not in hooks. */
export function literal(text: string): string {
  return text.replaceAll(/\$(?=[$(])/g, () => '$$');
}

/** Names, and values in base64. Env files often hold passwords, so a service with one has its variables in a Secret. */
export function privateVariablesOf({
  env_file: files = [],
  environment = {},
}: Service): [string, string][] {
  if (files.length === 0) return [];
  return Object.entries(environment).flatMap(([name, value]): [string, string][] =>
    value !== null && /^\w[\w.-]{0,252}$/.test(name)
      ? [[name, base64FromBytes(new TextEncoder().encode(value))]]
      : [],
  );
}

/** The variables of a service, with those that are `added` by the step at `path`. */
export function variablesOf(
  conversion: Conversion,
  { service, key, list }: Workload,
  { added, path }: { readonly added: NullableStringMap; readonly path: Path },
): JsonRecord[] | undefined {
  const kept = new Map(privateVariablesOf(service));
  const secretName = kept.size === 0 ? '' : conversion.names.of('Secret', key, 'environment');
  if (kept.size > 0)
    add(conversion, { kind: 'Secret', name: secretName }, filesBody('Secret', [...kept]));
  const variables = Object.entries({ ...service.environment, ...added }).flatMap(
    ([name, value]): JsonRecord[] => {
      if (value === null) return [];
      if (kept.has(name) && !Object.hasOwn(added, name))
        return [{ name, valueFrom: { secretKeyRef: { name: secretName, key: name } } }];
      if (/^[ -<>-~]+$/.test(name)) return [{ name, value: literal(value) }];
      list([...path, 'environment', name], 'Kubernetes rejects this name');
      return [];
    },
  );
  return unlessEmpty(variables);
}
