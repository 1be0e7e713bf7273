import { keyWords } from '../../base/key-words.ts';
import { isAlias, isMap, isScalar, isSeq } from 'yaml';
import type { Alias, Document, Node, Scalar, YAMLMap, YAMLSeq } from 'yaml';
import { limits } from '../../base/limits.ts';
import type { Report } from '../report.ts';
import type { Origins, SourceText } from './origins.ts';
import { positionAt } from './origins.ts';
import { resolvePlain, resolveTagged, tagOf } from './scalar.ts';
import { isDict, newDict } from './values.ts';
import type { Dict, Value } from './values.ts';

export type BuiltModel = {
  readonly value: Value;
  /** Paths tagged `!reset` or `!override`, as segments: the values of earlier files are removed. */
  readonly resets: readonly (readonly string[])[];
};

type Build = {
  readonly source: SourceText;
  readonly origins: Origins;
  readonly report: Report;
  readonly targets: ReadonlyMap<Alias, Node | undefined>;
  readonly resets: string[][];
  readonly path: string[];
  readonly open: Set<Node>;
  built: number;
};

/** Thrown only in this file to stop with a diagnostic. */
class GiveUp extends Error {}

/**
 * Converts a document to a value: expands aliases, applies merge keys, resolves scalars, and omits `!reset`.
 * All mappings and lists are new, so later phases may modify them. Returns undefined if the document is
 * invalid.
 */
export function buildModel(options: {
  readonly source: SourceText;
  readonly document: Document;
  readonly origins: Origins;
  readonly report: Report;
}): BuiltModel | undefined {
  const { source, document, origins, report } = options;
  const fail: Fail = (node, code, message, hint) => {
    report.error({ code, message, hint, ...placeOf(source, node) });
    throw new GiveUp();
  };
  try {
    const targets = pairAliases(document.contents, fail);
    const build: Build = {
      source,
      origins,
      report,
      targets,
      resets: [],
      path: [],
      open: new Set(),
      built: 0,
    };
    const value = document.contents === null ? null : valueOf(build, document.contents, fail);
    return { value: value ?? null, resets: build.resets };
  } catch (error) {
    if (error instanceof GiveUp) return undefined;
    throw error;
  }
}

type Fail = (
  node: Node,
  code: 'SPEC_TOO_LARGE' | 'SPEC_TOO_DEEP' | 'SPEC_YAML_ALIAS',
  message: string,
  hint?: string,
) => never;

/** Finds the anchor of each alias: the last one with that name before it. Bound: one visit per node. */
function pairAliases(root: Node | null, fail: Fail): Map<Alias, Node | undefined> {
  const targets = new Map<Alias, Node | undefined>();
  const anchors = new Map<string, Node>();
  let visits = 0;
  const visit = (node: unknown, depth: number): void => {
    if (isAlias(node)) {
      visits += 1;
      targets.set(node, anchors.get(node.source));
      return;
    }
    if (!isMap(node) && !isSeq(node) && !isScalar(node)) return;
    visits += 1;
    if (visits > limits.composeNodesMax)
      fail(node, 'SPEC_TOO_LARGE', `the file contains more than ${limits.composeNodesMax} values`);
    if (depth > limits.composeDepthMax)
      fail(node, 'SPEC_TOO_DEEP', `the file is nested deeper than ${limits.composeDepthMax} levels`);
    if (node.anchor !== undefined) anchors.set(node.anchor, node);
    if (isSeq(node)) for (const item of node.items) visit(item, depth + 1);
    else if (isMap(node)) {
      for (const pair of node.items) {
        // Keys that are strings have no anchors of their own below them.
        if (!isScalar(pair.key)) visit(pair.key, depth + 1);
        else if (pair.key.anchor !== undefined) anchors.set(pair.key.anchor, pair.key);
        visit(pair.value, depth + 1);
      }
    }
  };
  visit(root, 0);
  return targets;
}

/** Returns the value of a node, or undefined if it is tagged `!reset`. */
function valueOf(build: Build, node: unknown, fail: Fail): Value | undefined {
  if (node === null || node === undefined) return null;
  if (isAlias(node)) return aliasValue(build, node, fail);
  if (!isMap(node) && !isSeq(node) && !isScalar(node)) return null;
  build.built += 1;
  if (build.built > limits.composeValuesMax)
    fail(
      node,
      'SPEC_TOO_LARGE',
      `aliases expand the file to more than ${limits.composeValuesMax} values`,
    );
  if (node.tag === '!reset') {
    build.resets.push([...build.path]);
    return undefined;
  }
  if (node.tag === '!override') build.resets.push([...build.path]);
  if (isScalar(node)) return scalarValue(build, node);
  if (build.open.size > limits.composeDepthMax)
    fail(node, 'SPEC_TOO_DEEP', `the file is nested deeper than ${limits.composeDepthMax} levels`);
  build.open.add(node);
  const value = isMap(node) ? dictOf(build, node, fail) : listOf(build, node, fail);
  build.open.delete(node);
  return value;
}

function aliasValue(build: Build, alias: Alias, fail: Fail): Value | undefined {
  const target = build.targets.get(alias);
  if (target === undefined)
    return fail(
      alias,
      'SPEC_YAML_ALIAS',
      `the anchor \`&${alias.source}\` is not defined before this alias`,
      'define the anchor before it: `key: &name`',
    );
  if (build.open.has(target))
    return fail(alias, 'SPEC_YAML_ALIAS', `the anchor \`&${alias.source}\` contains itself`);
  return valueOf(build, target, fail);
}

function scalarValue(build: Build, node: Scalar): Value {
  const text = textOf(node);
  const isPlain = node.type === 'PLAIN' || node.type === undefined;
  if (node.tag === undefined) return isPlain ? resolvePlain(text) : text;
  const tag = node.tag.startsWith('tag:yaml.org,2002:')
    ? node.tag.slice('tag:yaml.org,2002:'.length)
    : node.tag;
  const tagged = resolveTagged(tag, text, !isPlain);
  if (tagged !== undefined) return tagged.value;
  build.report.error({
    code: 'SPEC_YAML_SYNTAX',
    message: `\`${text}\` is not a !!${tag} but a !!${tagOf(isPlain ? resolvePlain(text) : text)}`,
    ...placeOf(build.source, node),
  });
  return text;
}

/** NOTE: the value of a `!!merge` key is a symbol. */
function textOf({ value, source }: Scalar): string {
  return typeof value === 'string' ? value : (source ?? '');
}

function listOf(build: Build, node: YAMLSeq, fail: Fail): Value {
  const list: Value[] = [];
  build.origins.note(list, build.source, node);
  let isShifted = false;
  node.items.forEach((item, index) => {
    build.path.push(String(index));
    const value = valueOf(build, item, fail);
    build.path.pop();
    if (value === undefined) isShifted = true;
    else {
      list.push(value);
      if (isShifted) build.origins.move(list, list.length - 1, list, index);
    }
  });
  return list;
}

function dictOf(build: Build, node: YAMLMap, fail: Fail): Value {
  const dict = newDict();
  build.origins.note(dict, build.source, node);
  const seen = new Map<string, Node>();
  const merges: unknown[] = [];
  for (const pair of node.items) {
    const key = keyOf(build, pair.key, fail);
    if (key === undefined) continue;
    const keyNode = isScalar(pair.key) ? pair.key : node;
    const earlier = seen.get(key);
    if (earlier !== undefined && build.report.isFull) continue;
    if (earlier !== undefined) {
      const first = placeOf(build.source, earlier);
      build.report.error({
        code: 'SPEC_DUPLICATE_KEY',
        message: `the key \`${key}\` is already defined on line ${first.line}`,
        hint: key === '<<' ? `merge a list instead: \`<<: [*a, *b]\`` : 'remove one of them',
        ...placeOf(build.source, keyNode),
      });
      continue;
    }
    seen.set(key, keyNode);
    if (key === '<<' && isScalar(pair.key) && isMergeKey(pair.key)) {
      merges.push(pair.value);
      continue;
    }
    build.path.push(key);
    const value = valueOf(build, pair.value, fail);
    build.path.pop();
    if (value !== undefined) dict[key] = value;
  }
  for (const one of merges) mergeInto(build, dict, one, fail);
  return dict;
}

/** Matches `<<` and `!!merge <<`. A quoted "<<" without the tag is an ordinary key. */
function isMergeKey({ type, tag }: Scalar): boolean {
  return type === 'PLAIN' || type === undefined || tag === 'tag:yaml.org,2002:merge';
}

/** Applies a merge key. The mapping's own keys take precedence, then the first of several merged mappings. */
function mergeInto(build: Build, dict: Dict, node: unknown, fail: Fail): void {
  const target = isAlias(node) ? build.targets.get(node) : node;
  const sources = isSeq(target) ? target.items : [node];
  for (const one of sources) {
    const value = valueOf(build, one, fail);
    if (value === undefined) continue;
    if (!isDict(value)) {
      const at =
        isAlias(one) || isScalar(one) || isMap(one) || isSeq(one)
          ? placeOf(build.source, one)
          : { line: 0, column: 0 };
      build.report.error({
        code: 'SPEC_YAML_MERGE',
        message: 'the merge key `<<` takes a mapping or a list of mappings',
        hint: 'write `<<: *anchor`',
        ...at,
      });
      continue;
    }
    for (const key of Object.keys(value)) {
      if (key in dict) continue;
      dict[key] = value[key] ?? null;
      build.origins.move(dict, key, value, key);
    }
  }
}

function keyOf(build: Build, key: unknown, fail: Fail): string | undefined {
  const value =
    isScalar(key) && (key.type === 'QUOTE_DOUBLE' || key.type === 'QUOTE_SINGLE')
      ? textOf(key)
      : isScalar(key)
        ? keyScalar(build, key)
        : valueOf(build, key, fail);
  if (typeof value === 'string') return value;
  const node = isScalar(key) || isMap(key) || isSeq(key) || isAlias(key) ? key : undefined;
  const where =
    build.path.length === 0
      ? 'at top level'
      : `in ${keyWords(build.path.map((one) => (/^\d+$/.test(one) ? Number(one) : one)))}`;
  const shown = isScalar(key) ? String(key.source ?? key.value) : 'a mapping or list';
  build.report.error({
    code: 'SPEC_KEY_NOT_TEXT',
    message: `a key must be a string, and ${shown} ${where} is not`,
    hint: !isScalar(key)
      ? 'use a plain string as the key'
      : build.path.includes('ports')
        ? `write a port in quotes, without a space after the colon: "${shown}:80"`
        : `put quotes around it: "${shown}"`,
    ...(node === undefined ? { line: 0, column: 0 } : placeOf(build.source, node)),
  });
  return undefined;
}

/** Returns a plain key. `!reset` before a key, instead of its value, has no effect. */
function keyScalar(build: Build, key: Scalar): Value {
  const isOurs = key.tag === '!reset' || key.tag === '!override';
  return isOurs ? textOf(key) : scalarValue(build, key);
}

function placeOf(
  source: SourceText,
  node: Node,
): { readonly file: string; readonly line: number; readonly column: number; readonly length: number } {
  return positionAt(source, node.range?.[0] ?? 0, node.range?.[1] ?? 1);
}
