import type { Project } from '../project.ts';
import { isOnBridge } from '../services/service-kinds.ts';
import { defaultNetwork } from '../standalone.ts';
import { pathText } from '../../base/key-words.ts';
import { verdicts } from './keys.ts';
import type { Place, Rule, Wanted } from './values.ts';
import { scopedName } from '../services/names.ts';

/** What the value at this path of a project needs, such as `services.web.ports[0]`. */
export type Need = Wanted & { readonly path: string };

type Branch = { rule: Rule | undefined; readonly below: Map<string, Branch> };
type Path = readonly (string | number)[];

const table: Branch = { rule: undefined, below: new Map() };
for (const [key, rule] of verdicts) {
  let branch = table;
  for (const step of key.split('.')) {
    const next = branch.below.get(step) ?? { rule: undefined, below: new Map<string, Branch>() };
    branch.below.set(step, next);
    branch = next;
  }
  branch.rule = rule;
}

/** Everything in a project that may reach the host or another project. Bound: one lookup for each value. */
export function needsOf(
  project: Project,
  deployedPaths: ReadonlySet<string> = new Set(),
  ownDir?: string,
): Need[] {
  const place: Place = { projectName: project.name, deployedPaths, ownDir };
  const needs: Need[] = [];
  const visit = (branch: Branch | undefined, value: unknown, path: Path): void => {
    if (isUnset(value)) return;
    if (branch === undefined) {
      const key = path.slice(2).filter((step) => typeof step === 'string');
      // The extensions that have an effect are in the table.
      if (!String(path.at(-1)).startsWith('x-'))
        needs.push({ kind: 'key', value: key.join('.') || String(path[0]), path: pathText(path) });
      return;
    }
    // NOTE: the shape of the request has checked the type of the value.
    for (const one of branch.rule?.(value as never, place) ?? [])
      needs.push({ ...one, path: pathText(path) });
    if (branch.below.size === 0 || typeof value !== 'object' || value === null) return;
    const isList = Array.isArray(value);
    for (const [key, inner] of Object.entries(value)) {
      const next = branch.below.get(isList ? '[]' : '*') ?? branch.below.get(key);
      visit(next, inner, [...path, isList ? Number(key) : key]);
    }
  };
  visit(table, withNames(project), []);
  for (const [name, service] of Object.entries(project.services))
    if (isOnBridge(service))
      needs.push({ kind: 'network', value: defaultNetwork, path: `services.${name}.network_mode` });
  return needs;
}

/** Whether the table decides this key, which is written as in model/support/table.ts. */
export function hasVerdict(key: string): boolean {
  let branch: Branch | undefined = table;
  for (const step of key.split('.'))
    if (branch !== undefined && branch.below.size > 0) branch = branch.below.get(step);
  return branch !== undefined;
}

/** The keys of the networks and volumes that these services use. */
export function usedKeys({
  services,
}: Pick<Project, 'services'>): Record<'networks' | 'volumes', string[]> {
  const all = Object.values(services);
  return {
    networks: all.flatMap(({ networks = {}, network_mode: mode = '' }) => {
      const keys = Object.keys(networks);
      return mode === 'bridge' || mode === 'default' || (mode === '' && keys.length === 0)
        ? [...keys, 'default']
        : keys;
    }),
    volumes: all.flatMap(({ volumes = [] }) =>
      volumes.flatMap(({ type, source = '' }) => (type === 'volume' && source !== '' ? [source] : [])),
    ),
  };
}

/** A request can omit definitions and their names, which the manager then derives from the keys. */
function withNames(project: Project): object {
  const used = usedKeys(project);
  const named = (
    section: Readonly<Record<string, { readonly name?: string }>> = {},
    keys: readonly string[] = [],
  ) =>
    Object.fromEntries(
      [...keys, ...Object.keys(section)].map((key) => [
        key,
        { ...section[key], name: section[key]?.name ?? scopedName(project.name, key) },
      ]),
    );
  return {
    ...project,
    networks: named(project.networks, used.networks),
    volumes: named(project.volumes, used.volumes),
    secrets: named(project.secrets),
    configs: named(project.configs),
  };
}

function isUnset(value: unknown): boolean {
  if (value === null || value === undefined || value === false || value === '') return true;
  return typeof value === 'object' && Object.keys(value).length === 0;
}
