import { keyWords } from '../../base/key-words.ts';
import { compareText } from '../../base/compare-text.ts';
import type { Report } from '../report.ts';
import { descend, ruleTree, step } from '../rule-tree.ts';
import type { RuleTree } from '../rule-tree.ts';
import { isDict, isList, kindOf, newDict, textOf } from '../source/values.ts';
import type { Dict, List, Value } from '../source/values.ts';

/** Both values of a key: the existing one, and that of the later file. */
type Sides = {
  readonly base: Value;
  readonly over: Value;
  readonly tree: MergeTree | undefined;
  readonly path: readonly string[];
  readonly report: Report;
};
type MergeRule = (values: Sides) => Value;
type MergeTree = RuleTree<MergeRule>;

/**
 * Keys with special merge rules. By default, mappings merge by key, lists are appended, and later scalars
 * replace earlier ones.
 * Source: Compose spec, merge; compose-go override (which keys).
 */
const mergeTable: Readonly<Record<string, MergeRule>> = {
  'networks.*.ipam.config': mergePools,
  'networks.*.labels': appendAsLines,
  'volumes.*.labels': appendAsLines,
  'services.*.annotations': appendAsLines,
  'services.*.build': mergeBuild,
  'services.*.build.args': appendAsLines,
  'services.*.build.additional_contexts': appendAsLines,
  'services.*.build.extra_hosts': appendNewLines,
  'services.*.build.labels': appendAsLines,
  'services.*.command': replace,
  'services.*.depends_on': (values) => mergeNamed(values, dependencyDefaults),
  'services.*.deploy.labels': appendAsLines,
  'services.*.dns': appendAsLines,
  'services.*.dns_opt': appendAsLines,
  'services.*.dns_search': appendAsLines,
  'services.*.entrypoint': replace,
  'services.*.env_file': appendAsLines,
  'services.*.label_file': appendAsLines,
  'services.*.environment': appendAsLines,
  'services.*.extra_hosts': appendNewLines,
  'services.*.healthcheck.test': replace,
  'services.*.labels': appendAsLines,
  'services.*.volumes.*.volume.labels': appendAsLines,
  'services.*.logging': mergeLogging,
  'services.*.models': (values) => mergeNamed(values, nothing),
  'services.*.networks': (values) => mergeNamed(values, nothing),
  'services.*.sysctls': appendAsLines,
  'services.*.tmpfs': appendAsLines,
  'services.*.triggers.schedule': replace,
  'services.*.ulimits.*': replace,
};

const mergeRules: MergeTree = ruleTree(mergeTable);
const serviceRules = descend(mergeRules, 'services', '*');

/** Merges the later model into the earlier one, which is modified and returned. */
export function mergeModels(base: Dict, over: Dict, report: Report): Dict {
  return mergeDicts({ base, over, tree: mergeRules, path: [], report }, base, over);
}

/** Merges a service over the one that it extends. */
export function mergeService(base: Dict, over: Dict, name: string, report: Report): Dict {
  return mergeDicts({ base, over, tree: serviceRules, path: ['services', name], report }, base, over);
}

/** Merges a named resource (`services.web`) over another one with the same name. */
export function mergeResource(
  base: Value,
  over: Value,
  kind: string,
  name: string,
  report: Report,
): Value {
  return mergeValues({ base, over, tree: descend(mergeRules, kind, name), path: [kind, name], report });
}

function mergeValues(values: Sides): Value {
  const { base, over, tree } = values;
  if (tree?.rule !== undefined) return tree.rule(values);
  if (over === null) return base;
  if (isDict(base)) return isDict(over) ? mergeDicts(values, base, over) : mismatch(values);
  if (isList(base)) return isList(over) ? append(values, base, over) : mismatch(values);
  return over;
}

function mergeDicts(values: Sides, base: Dict, over: Dict): Dict {
  const { tree, path, report } = values;
  for (const key of Object.keys(over)) {
    const value = over[key] ?? null;
    const known = key in base;
    const before = base[key] ?? null;
    const merged = known
      ? mergeValues({ base: before, over: value, tree: step(tree, key), path: [...path, key], report })
      : value;
    // If a child was merged in place, its origins are still valid; a new one has its own.
    if (merged !== before || !known) report.origins.move(base, key, over, key);
    base[key] = merged;
  }
  return base;
}

function append({ report }: Sides, base: List, over: List): List {
  over.forEach((item, index) => {
    base.push(item);
    report.origins.move(base, base.length - 1, over, index);
  });
  return base;
}

function mismatch({ base, over, path, report }: Sides): Value {
  const position = isDict(over) || isList(over) ? report.origins.startOf(over) : undefined;
  report.error({
    code: 'SPEC_MERGE_KIND',
    message: `${keyWords(path)} is ${kindOf(base)} in an earlier file and ${kindOf(over)} in a later one`,
    hint: 'use the same form in both files, or `!override`',
    ...position,
    path: path.join('.'),
  });
  return base;
}

function replace({ over }: Sides): Value {
  return over;
}

function appendAsLines(values: Sides): Value {
  const base = linesOf(values.base, values.report);
  const over = linesOf(values.over, values.report);
  return base === undefined ? (over ?? null) : over === undefined ? base : append(values, base, over);
}

function appendNewLines(values: Sides): Value {
  const base = linesOf(values.base, values.report);
  const over = linesOf(values.over, values.report);
  if (base === undefined || over === undefined) return base ?? over ?? null;
  const known = new Set(base);
  over.forEach((line, index) => {
    if (known.has(line)) return;
    base.push(line);
    values.report.origins.move(base, base.length - 1, over, index);
  });
  return base;
}

/** A mapping as sorted `KEY=value` lines; a list as it is; undefined if it is empty. */
function linesOf(value: Value, report: Report): List | undefined {
  if (isList(value)) return value;
  if (typeof value === 'string') return [value];
  if (!isDict(value)) return undefined;
  const pairs: { readonly line: string; readonly key: string }[] = [];
  for (const key of Object.keys(value)) {
    const child = value[key] ?? null;
    if (child === null) pairs.push({ line: key, key });
    else
      for (const one of isList(child) ? child : [child])
        pairs.push({ line: `${key}=${textOf(one)}`, key });
  }
  pairs.sort((a, b) => compareText(a.line, b.line));
  const lines: List = pairs.map((pair) => pair.line);
  pairs.forEach((pair, index) => report.origins.move(lines, index, value, pair.key));
  return lines;
}

function mergeBuild(values: Sides): Value {
  const base = buildOf(values.base);
  const over = buildOf(values.over);
  return base === undefined
    ? (over ?? null)
    : over === undefined
      ? base
      : mergeDicts(values, base, over);
}

function buildOf(value: Value): Dict | undefined {
  if (isDict(value)) return value;
  if (typeof value !== 'string') return undefined;
  const build = newDict();
  build['context'] = value;
  return build;
}

/** Merges named items, as a list of names or a mapping by name. */
function mergeNamed(values: Sides, defaults: () => Value): Value {
  const base = namedOf(values.base, values.report, defaults);
  const over = namedOf(values.over, values.report, defaults);
  return base === undefined
    ? (over ?? null)
    : over === undefined
      ? base
      : mergeDicts(values, base, over);
}

function namedOf(value: Value, report: Report, defaults: () => Value): Dict | undefined {
  if (isDict(value)) return value;
  if (!isList(value)) return undefined;
  const named = newDict();
  value.forEach((name, index) => {
    const key = textOf(name);
    const made = defaults();
    named[key] = made;
    report.origins.move(named, key, value, index);
    if (isDict(made)) report.origins.expand(made, value, index);
  });
  return named;
}

function dependencyDefaults(): Value {
  const made = newDict();
  made['condition'] = 'service_started';
  made['required'] = true;
  return made;
}

function nothing(): Value {
  return null;
}

/** Logging options are only merged if the drivers are the same, or if one side has no driver. */
function mergeLogging(values: Sides): Value {
  const { base, over } = values;
  if (!isDict(base) || !isDict(over)) return over ?? base;
  const isSame = !('driver' in base) || !('driver' in over) || base['driver'] === over['driver'];
  return isSame ? mergeDicts(values, base, over) : over;
}

/** Merges address pools by subnet. */
function mergePools(values: Sides): Value {
  const { base, over } = values;
  if (!isList(base) || !isList(over))
    return over === null ? base : isList(base) ? mismatch(values) : over;
  const pools: Dict[] = [];
  for (const original of base.filter(isDict)) {
    for (const later of over.filter(isDict)) {
      if (
        later['subnet'] !== original['subnet'] &&
        !pools.some((pool) => pool['subnet'] === later['subnet'])
      ) {
        pools.push(later);
        continue;
      }
      const merged = mergeDicts(values, original, later);
      const known = pools.findIndex((pool) => pool['subnet'] === merged['subnet']);
      if (known >= 0) pools[known] = merged;
      else pools.push(merged);
    }
  }
  return pools;
}
