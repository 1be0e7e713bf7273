import { keyWords } from '../../base/key-words.ts';
import { exampleHint } from '../schema/example.ts';
import type { Report } from '../report.ts';
import { hasRules, ruleTree, step } from '../rule-tree.ts';
import type { RuleTree } from '../rule-tree.ts';
import { parseVolumeShort } from '../short/volume.ts';
import { isDict, isList, kindOf, textOf } from '../source/values.ts';
import type { Dict, List, Value } from '../source/values.ts';

/** What makes a list item unique, or why that is unknown. */
type Identity = { readonly id: string } | { readonly problem: string };
type IdentityRule = (entry: Value, path: string) => Identity;

/**
 * Lists in which a later item replaces an earlier one with the same identity. Source: compose-go override.
 */
const uniqueTable: Readonly<Record<string, IdentityRule>> = {
  'networks.*.labels': byName,
  'networks.*.ipam.options': byName,
  'services.*.annotations': byName,
  'services.*.build.args': byName,
  'services.*.build.additional_contexts': byName,
  'services.*.build.platform': byName,
  'services.*.build.tags': byName,
  'services.*.build.labels': byName,
  'services.*.cap_add': byName,
  'services.*.cap_drop': byName,
  'services.*.devices': byDeviceTarget,
  'services.*.configs': (entry) => byMountTarget(entry, ''),
  'services.*.deploy.labels': byName,
  'services.*.dns': byName,
  'services.*.dns_opt': byName,
  'services.*.dns_search': byName,
  'services.*.environment': byName,
  'services.*.env_file': byPath,
  'services.*.expose': byNumber,
  'services.*.labels': byName,
  'services.*.links': byName,
  'services.*.networks.*.aliases': byName,
  'services.*.networks.*.link_local_ips': byName,
  'services.*.ports': byPort,
  'services.*.profiles': byName,
  'services.*.secrets': (entry) => byMountTarget(entry, '/run/secrets'),
  'services.*.sysctls': byName,
  'services.*.tmpfs': byName,
  'services.*.volumes': byVolumeTarget,
};

const uniqueRules = ruleTree(uniqueTable);

/** Removes items from these lists that later ones replace, in place. */
export function enforceUnique(model: Dict, report: Report): void {
  walk(model, uniqueRules, [], report);
}

function walk(dict: Dict, tree: RuleTree<IdentityRule>, path: readonly string[], report: Report): void {
  for (const key of Object.keys(dict)) {
    const next = step(tree, key);
    if (!hasRules(next)) continue;
    const value = dict[key] ?? null;
    if (isDict(value)) walk(value, next, [...path, key], report);
    else if (isList(value) && next.rule !== undefined)
      dict[key] = uniqueList(value, next.rule, [...path, key].join('.'), report);
  }
}

function uniqueList(list: List, rule: IdentityRule, path: string, report: Report): List {
  const kept: List = [];
  const from: number[] = [];
  const positions = new Map<string, number>();
  list.forEach((entry, index) => {
    const identity = rule(entry, `${path}[${index}]`);
    if ('problem' in identity) {
      report.errorAt(
        { container: list, key: index, path: `${path}[${index}]` },
        { code: 'SPEC_BAD_VALUE', message: identity.problem, hint: exampleHint(`${path}[${index}]`) },
      );
      return;
    }
    const position = positions.get(identity.id);
    if (position === undefined) {
      positions.set(identity.id, kept.length);
      kept.push(entry);
      from.push(index);
    } else {
      kept[position] = entry;
      from[position] = index;
    }
  });
  if (kept.length === list.length && from.every((index, position) => index === position)) return list;
  from.forEach((index, position) => report.origins.move(kept, position, list, index));
  return kept;
}

function byName(entry: Value): Identity {
  // Leave items that are not strings to the schema, which has better error messages.
  if (typeof entry !== 'string') return { id: `\0${JSON.stringify(entry)}` };
  const equals = entry.indexOf('=');
  return { id: equals < 0 ? entry : entry.slice(0, equals) };
}

function byVolumeTarget(entry: Value, path: string): Identity {
  if (isDict(entry)) {
    const target = entry['target'];
    return typeof target === 'string'
      ? { id: target }
      : { problem: `${keyWords(path)}: the mount has no target` };
  }
  if (typeof entry !== 'string') return { id: '' };
  const volume = parseVolumeShort(entry);
  return volume.ok ? { id: volume.value.target } : { problem: `${keyWords(path)}: ${volume.message}` };
}

function byDeviceTarget(entry: Value, path: string): Identity {
  if (isDict(entry)) {
    const target = entry['target'];
    return typeof target === 'string'
      ? { id: target }
      : { problem: `${keyWords(path)}: the device has no target` };
  }
  if (typeof entry !== 'string') return { id: '' };
  const parts = entry.split(':');
  return { id: parts[1] ?? parts[0] ?? '' };
}

function byNumber(entry: Value, path: string): Identity {
  if (typeof entry === 'string') return { id: entry };
  if (typeof entry === 'number' && Number.isInteger(entry)) return { id: String(entry) };
  return { problem: `${keyWords(path)}: ${textOf(entry)} is not a port` };
}

function byMountTarget(entry: Value, folder: string): Identity {
  if (typeof entry === 'string') return { id: `${folder}/${entry}` };
  if (!isDict(entry)) return { problem: `a name or a mapping is expected, not ${kindOf(entry)}` };
  return {
    id:
      typeof entry['target'] === 'string'
        ? entry['target']
        : `${folder}/${textOf(entry['source'] ?? null)}`,
  };
}

function byPort(entry: Value, path: string): Identity {
  if (typeof entry === 'string') return { id: entry };
  if (!isDict(entry)) return { id: typeof entry === 'number' ? String(entry) : '' };
  if (!('target' in entry)) return { problem: `${keyWords(path)}: the port has no target` };
  // NOTE: like in the reference implementation, numbers and strings differ: `published: 80` does not replace
  // `published: "80"`.
  const typed = (value: Value | undefined): string => `${typeof value}:${textOf(value ?? null)}`;
  const hostIp = textOf(entry['host_ip'] ?? '0.0.0.0');
  const protocol = textOf(entry['protocol'] ?? 'tcp');
  return { id: `${hostIp}|${typed(entry['published'])}|${typed(entry['target'])}/${protocol}` };
}

function byPath(entry: Value, path: string): Identity {
  if (typeof entry === 'string') return { id: entry };
  if (!isDict(entry)) return { id: '' };
  return typeof entry['path'] === 'string'
    ? { id: entry['path'] }
    : { problem: `${keyWords(path)}: the env file has no path` };
}
