import { relative } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { compileIgnore, type IgnoreRules, isIgnored } from '../../base/ignore.ts';
import type { Hook, Project, WatchRule } from '../../model/project.ts';

/** A rule of `develop.watch`, and which paths it applies to. */
export type Trigger = {
  readonly service: string;
  readonly rule: WatchRule;
  /** Of an ignored directory, everything is ignored. */
  readonly isIgnored: (path: string) => boolean;
  readonly isIncluded: (path: string) => boolean;
};

/** What a number of changed files lead to, by service. */
export type WatchWork = {
  readonly rebuilt: readonly string[];
  readonly synced: ReadonlyMap<string, readonly { readonly source: string; readonly target: string }[]>;
  readonly restarted: readonly string[];
  readonly hooks: readonly { readonly service: string; readonly hook: Hook }[];
};

/** Files that editors and Git write for themselves. */
const ownFiles = ['**/.git', '**/*~', '**/.*.sw?', '**/.#*', '**/4913', '**/.idea'];

/**
 * Finds the rules of the given services. `ignoreFile`: the rules of the `.dockerignore` in a build context.
 * Errors: SPEC_BAD_VALUE for an invalid pattern; CLI_USAGE for a rebuild without a `build:`.
 */
export function triggersOf(
  project: Project,
  services: readonly string[],
  ignoreFile: (context: string) => IgnoreRules | null,
): Trigger[] {
  return services.flatMap((name) => {
    const service = project.services[name];
    const context = service?.build?.context;
    const outer = context === undefined ? null : ignoreFile(context);
    return (service?.develop?.watch ?? []).map((rule): Trigger => {
      if (rule.action === 'rebuild' && service?.build === undefined)
        throw new AppError({
          code: 'CLI_USAGE',
          message: `service ${name} can't be rebuilt after changes: it has no \`build:\``,
          hint: 'use the action sync or restart, or add `build:`',
        });
      const ignored = patternsOf(name, [...ownFiles, ...(rule.ignore ?? [])]);
      const included = rule.include === undefined ? null : patternsOf(name, rule.include);
      return {
        service: name,
        rule,
        isIgnored: (path) => {
          const inner = relative(rule.path, path);
          if (inner === '') return false;
          const inContext = context === undefined ? '..' : relative(context, path);
          return (
            isIgnored(ignored, inner) ||
            (outer !== null && !inContext.startsWith('..') && isIgnored(outer, inContext))
          );
        },
        isIncluded: (path) => included === null || isIgnored(included, relative(rule.path, path)),
      };
    });
  });
}

function patternsOf(service: string, patterns: readonly string[]): IgnoreRules {
  const rules = compileIgnore(patterns);
  if (rules.ok) return rules.value;
  throw new AppError({
    code: 'SPEC_BAD_VALUE',
    message: `develop.watch of service ${service}: ${rules.message}`,
  });
}

/** A service that is rebuilt gets all its files, so that nothing else is necessary. */
export function workOf(triggers: readonly Trigger[], paths: ReadonlySet<string>): WatchWork {
  const hits = triggers.flatMap((trigger) => {
    const { path: root } = trigger.rule;
    const changed = [...paths].filter(
      (path) =>
        path === root ||
        (path.startsWith(`${root}/`) && !trigger.isIgnored(path) && trigger.isIncluded(path)),
    );
    return changed.length === 0 ? [] : [{ ...trigger, changed }];
  });
  const rebuilt = new Set(hits.filter((one) => one.rule.action === 'rebuild').map((one) => one.service));
  const others = hits.filter((one) => !rebuilt.has(one.service));
  const synced = others
    .filter((one) => one.rule.action.startsWith('sync'))
    .flatMap(({ service, rule, changed }) =>
      changed.map((source) => ({ service, source, target: targetOf(rule, source) })),
    );
  const restarted = others.filter((one) => /restart$/.test(one.rule.action)).map((one) => one.service);
  return {
    rebuilt: [...rebuilt],
    synced: Map.groupBy(synced, (one) => one.service),
    restarted: [...new Set(restarted)],
    hooks: others.flatMap(({ service, rule: { action, exec } }) =>
      action === 'sync+exec' && exec !== undefined ? [{ service, hook: exec }] : [],
    ),
  };
}

function targetOf({ path, target = '/' }: WatchRule, source: string): string {
  const inner = relative(path, source);
  return inner === '' ? target : `${target.replace(/\/+$/, '')}/${inner}`;
}
