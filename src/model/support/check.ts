import { innerKeyWords, keyWords, pathText } from '../../base/key-words.ts';
import { pick } from '../../base/record.ts';
import { configKeysOf, secretKeysOf } from '../ingress/routes.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import type { Project, Service } from '../project.ts';
import { serviceKeys } from './service-keys.ts';
import type { KeyRow, Target, Verdict } from './table.ts';
import { topKeys } from './top-keys.ts';

/** A key that a target does not support, that has no effect there, or that ties a service to a node. */
export type SupportFinding = {
  readonly path: readonly (string | number)[];
  readonly verdict: Exclude<Verdict, { readonly kind: 'honoured' | 'resolved' }>;
};

export type SupportQuestion = {
  readonly target: Target;
  /**
   * Only these services and the networks, volumes, secrets and configs that they use; missing: the whole
   * project.
   */
  readonly services?: readonly string[];
};

/** All rows of the table; those of services are below `services.*`. */
export const supportRows: readonly KeyRow[] = [
  ...topKeys,
  ...serviceKeys.map((row) => ({ ...row, key: `services.*.${row.key}` })),
];

/**
 * Looks up each key of a project in the table, in the order of the file. A key that is missing, null, false
 * or empty has no effect and is skipped. Bound: one lookup per value.
 */
export function checkSupport(project: Project, question: SupportQuestion): SupportFinding[] {
  const findings: SupportFinding[] = [];
  const part = question.services === undefined ? project : partOf(project, question.services);
  visit(
    {
      branch: table,
      value: part,
      path: [],
      target: question.target,
      project,
      service: null,
      parent: null,
    },
    findings,
  );
  return findings;
}

/**
 * Converts findings to diagnostics: an error for each unsupported key; a warning for keys that tie a service
 * to a node or have no effect.
 */
export function supportDiagnostics(findings: readonly SupportFinding[]): Diagnostic[] {
  return findings.map(({ path, verdict }) => {
    const common = { line: 0, column: 0, path: pathText(path) };
    switch (verdict.kind) {
      case 'refused':
        return {
          ...common,
          severity: 'error',
          code: 'CLUSTER_KEY_REFUSED',
          message: `${nameOf(path)}${verdict.isInvalid === true ? '' : ' is not supported'}: ${verdict.reason}`,
          hint: verdict.hint,
          ...(verdict.fact && { fact: verdict.fact }),
        };
      case 'bound':
        return {
          ...common,
          severity: 'warning',
          code: 'CLUSTER_KEY_BOUND',
          message:
            verdict.isPreference === true
              ? `${nameOf(path.slice(0, 4))} makes the service prefer its application's home: ${verdict.reason}`
              : `${nameOf(path.slice(0, 4))} ties the service to a node: ${verdict.reason}`,
        };
      case 'ignored':
        return {
          ...common,
          severity: 'warning',
          code: 'CLUSTER_KEY_UNHEEDED',
          message: `${nameOf(path.concat(verdict.option ?? []))} is ignored: ${verdict.reason}`,
        };
    }
  });
}

/** `service web: protocol in ports`. */
function nameOf(path: readonly (string | number)[]): string {
  return keyWords(path.slice(0, 2)) + (path.length > 2 ? `: ${innerKeyWords(path.slice(2))}` : '');
}

/** What the table says about a key and the keys below it. */
type Branch = { row: KeyRow | undefined; readonly below: Map<string, Branch> };

function treeOf(rows: readonly KeyRow[]): Branch {
  const root: Branch = { row: undefined, below: new Map() };
  for (const row of rows) {
    let branch = root;
    for (const step of row.key.split('.')) {
      const next = branch.below.get(step) ?? { row: undefined, below: new Map<string, Branch>() };
      branch.below.set(step, next);
      branch = next;
    }
    branch.row = row;
  }
  return root;
}

const table = treeOf(supportRows);

type Visit = {
  readonly branch: Branch;
  readonly value: unknown;
  readonly path: readonly (string | number)[];
  readonly target: Target;
  readonly project: Project;
  readonly service: Service | null;
  readonly parent: unknown;
};

function visit(at: Visit, findings: SupportFinding[]): void {
  const { branch, value, path } = at;
  // If a rule checks values, it also checks `false` and empty ones.
  const isLookedAt = branch.row?.values !== undefined && value === false;
  if (asksNothing(value) && !isLookedAt) return;
  const found = branch.row === undefined ? null : findingOf(branch.row, at);
  if (found !== null) findings.push({ path, verdict: found });
  if (
    found?.kind === 'refused' ||
    found?.kind === 'ignored' ||
    branch.row?.[at.target].kind === 'resolved'
  )
    return;
  if (typeof value !== 'object' || value === null) return;
  const isList = Array.isArray(value);
  for (const [key, inner] of Object.entries(value)) {
    const next =
      branch.below.get(isList ? '[]' : key) ??
      (isList || key.startsWith('x-') ? undefined : branch.below.get('*'));
    if (next === undefined) continue;
    const service =
      path.length === 1 && path[0] === 'services' ? (at.project.services[key] ?? null) : at.service;
    visit(
      {
        ...at,
        branch: next,
        value: inner,
        path: [...path, isList ? Number(key) : key],
        service,
        parent: value,
      },
      findings,
    );
  }
}

/** null: nothing to report. A key that is always handled elsewhere is only mentioned in the documentation. */
function findingOf(row: KeyRow, at: Visit): SupportFinding['verdict'] | null {
  const fixed = row[at.target];
  if (fixed.kind === 'refused' || fixed.kind === 'ignored') return fixed;
  if (fixed.kind === 'resolved') return null;
  const ruled = row.values?.check(at.value, {
    target: at.target,
    project: at.project,
    service: at.service,
    parent: at.parent,
  });
  if (ruled !== undefined && ruled.kind !== 'honoured' && ruled.kind !== 'resolved') return ruled;
  return fixed.kind === 'bound' ? fixed : null;
}

function asksNothing(value: unknown): boolean {
  if (value === null || value === undefined || value === false || value === '') return true;
  if (Array.isArray(value)) return value.every((one) => one === '');
  return typeof value === 'object' && Object.keys(value).length === 0;
}

/** The given services, and what they use. */
function partOf(project: Project, names: readonly string[]): Project {
  const services = Object.fromEntries(
    names.flatMap((name): [string, Service][] =>
      project.services[name] === undefined ? [] : [[name, project.services[name]]],
    ),
  );
  const all = Object.values(services);
  const sources = (uses: readonly { readonly source?: string }[] | undefined): string[] =>
    (uses ?? []).flatMap((use) => use.source ?? []);
  return {
    name: project.name,
    services,
    networks: pick(
      project.networks,
      all.flatMap((service) => Object.keys(service.networks ?? {})),
    ),
    volumes: pick(
      project.volumes,
      all.flatMap((service) =>
        sources((service.volumes ?? []).filter((mount) => mount.type === 'volume')),
      ),
    ),
    secrets: pick(project.secrets, all.flatMap(secretKeysOf)),
    configs: pick(project.configs, all.flatMap(configKeysOf)),
  };
}
