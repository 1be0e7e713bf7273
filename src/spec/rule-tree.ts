import { type Dict, isDict, isList, type List, type Value } from './source/values.ts';

/**
 * A table of path patterns, split at the dots, so that rules can be looked up while walking through a model.
 */
export type RuleTree<T> = {
  rule: T | undefined;
  readonly literal: Map<string, RuleTree<T>>;
  star: RuleTree<T> | undefined;
};

/**
 * `*` matches any key and any list item (whose segment is `[]`). The patterns of a table never conflict at a
 * `*`. The rules for services also apply to jobs.
 */
export function ruleTree<T>(table: Readonly<Record<string, T>>): RuleTree<T> {
  const root: RuleTree<T> = branch();
  for (const [pattern, rule] of Object.entries(table)) {
    let at = root;
    for (const part of pattern.split('.')) at = grow(at, part);
    at.rule = rule;
  }
  const services = root.literal.get('services');
  if (services !== undefined) root.literal.set('jobs', services);
  return root;
}

export function step<T>(tree: RuleTree<T> | undefined, key: string): RuleTree<T> | undefined {
  if (tree === undefined) return undefined;
  return tree.literal.get(key) ?? tree.star;
}

/** The branch for a pattern such as `services.x`. */
export function descend<T>(tree: RuleTree<T>, ...keys: readonly string[]): RuleTree<T> | undefined {
  let at: RuleTree<T> | undefined = tree;
  for (const key of keys) at = step(at, key);
  return at;
}

export function hasRules<T>(tree: RuleTree<T> | undefined): tree is RuleTree<T> {
  return (
    tree !== undefined && (tree.rule !== undefined || tree.star !== undefined || tree.literal.size > 0)
  );
}

/** Where a value is in a model. */
export type RulePlace = {
  readonly container: Dict | List;
  readonly key: string | number;
  readonly path: string;
};

/**
 * Calls `apply` for each value of the model that has a rule. Below such a value, the walk only continues in what
 * `apply` returns.
 */
export function walkRules<T>(
  model: Dict,
  rules: RuleTree<T>,
  apply: (rule: T, value: Value, place: RulePlace) => Value | void,
): void {
  const path: string[] = [];
  const walk = (container: Dict | List, tree: RuleTree<T>): void => {
    const visit = (key: string | number, value: Value): void => {
      const next = step(tree, typeof key === 'number' ? '[]' : key);
      if (!hasRules(next)) return;
      path.push(typeof key === 'number' ? `[${key}]` : key);
      const inner =
        next.rule === undefined
          ? value
          : apply(next.rule, value, { container, key, path: path.join('.') });
      if (isDict(inner) || isList(inner)) walk(inner, next);
      path.pop();
    };
    if (isList(container)) container.forEach((value, index) => visit(index, value));
    else for (const key of Object.keys(container)) visit(key, container[key] ?? null);
  };
  walk(model, rules);
}

export function replaceAt({ container, key }: RulePlace, value: Value): void {
  if (isList(container)) container[Number(key)] = value;
  else container[key] = value;
}

function branch<T>(): RuleTree<T> {
  return { rule: undefined, literal: new Map(), star: undefined };
}

function grow<T>(at: RuleTree<T>, part: string): RuleTree<T> {
  if (part === '*') {
    at.star ??= branch();
    return at.star;
  }
  const known = at.literal.get(part);
  if (known !== undefined) return known;
  const made: RuleTree<T> = branch();
  at.literal.set(part, made);
  return made;
}
