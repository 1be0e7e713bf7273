import { type Document, isMap, isScalar, isSeq, type Scalar, visit } from 'yaml';
import { loadableDocuments } from './editable-document.ts';
import { resolvePlain } from '../source/scalar.ts';

export type Isolated = {
  readonly text: string;
  /** The variables whose values were left out. */
  readonly removed: readonly string[];
};

type Assignment = {
  readonly service: string;
  readonly name: string;
  readonly value: string;
  /** null removes it. */
  readonly replace: (value: string | null) => void;
};

/**
 * An override file for a copy of its application, without the values that it writes into the environment of a service
 * or into a build. A variable that `known` has takes the place of such a value. References to variables stay, and so
 * does what connects the services to a database that the file adds, because the copy gets its own.
 */
export function withoutLiterals(text: string, known: readonly string[]): Isolated {
  // The loader merges the documents of a file, and accepts YAML that the library alone refuses.
  const copies = (loadableDocuments(text) ?? []).map(expanded);
  const all = copies.flatMap(assignmentsIn);
  const added = copies.flatMap((copy) =>
    servicesIn(copy).filter((name) => copy.hasIn(['services', name, 'image'])),
  );
  const used = added.filter((name) =>
    all.some((one) => one.service !== name && leadsTo(one.value, name)),
  );
  const literal = all.filter(
    ({ service, value }) =>
      !isReference(value) &&
      !used.some((name) => leadsTo(value, name)) &&
      (!used.includes(service) || value.includes('://')),
  );
  for (const { name, replace } of literal) replace(known.includes(name) ? `\${${name}}` : null);
  return {
    text: literal.length === 0 ? text : copies.map(printed).join(''),
    removed: [...new Set(literal.flatMap(({ name }) => (known.includes(name) ? [] : name)))].sort(),
  };
}

function printed(document: Document, index: number): string {
  return document.toString({
    lineWidth: 0,
    verifyAliasOrder: false,
    ...(index > 0 && { directives: true }),
  });
}

/** Whether a value is empty, or consists of variables without a default. */
function isReference(value: string): boolean {
  return value.replace(/\$\w+|\$\{\w+(?::?\?[^}]*|:?-)?\}/g, '') === '';
}

/** Whether a value is the name of a service, or an address with that host. */
function leadsTo(value: string, service: string): boolean {
  const address = value.replace(/^[\w+:.-]+:\/\//, '').replace(/^.*@/, '');
  return address.split(/[:/?]/, 1)[0] === service;
}

const aliasesMax = 1_000;

/** A copy in which each place has a value of its own, so that one service can keep what another loses. */
function expanded(document: Document): Document {
  const copy = document.clone();
  let count = 0;
  visit(copy, {
    Alias: (_, alias) => {
      count += 1;
      const value = count > aliasesMax ? undefined : alias.resolve(copy)?.clone();
      return isMap(value) || isSeq(value) || isScalar(value) ? value : undefined;
    },
  });
  return copy;
}

function servicesIn(document: Document): string[] {
  return entriesOf(document.get('services')).map(([name]) => name);
}

function assignmentsIn(document: Document): Assignment[] {
  const sections = (node: unknown, key: string): unknown[] =>
    entriesOf(node).flatMap(([name, value]) => (name === key ? [value] : []));
  return sections(document.contents, 'services')
    .flatMap(entriesOf)
    .flatMap(([service, node]) =>
      [
        ...sections(node, 'environment'),
        ...sections(node, 'build').flatMap((one) => sections(one, 'args')),
      ]
        .flatMap(assignmentsOf)
        .map((one) => ({ ...one, service })),
    );
}

/** The keys of a mapping, with those that it merges. `replace` changes the mapping that has the key. */
function entriesOf(node: unknown): [name: string, value: unknown, replace: Assignment['replace']][] {
  if (isSeq(node)) return node.items.flatMap(entriesOf);
  if (!isMap(node)) return [];
  return node.items.flatMap((pair) => {
    const key = isScalar(pair.key) ? pair.key.value : null;
    if (key === '<<') return entriesOf(pair.value);
    const replace = (value: string | null): void => {
      if (value === null) node.items = node.items.filter((one) => one !== pair);
      else pair.value = value;
    };
    return [[String(key), pair.value, replace]];
  });
}

function assignmentsOf(node: unknown): Omit<Assignment, 'service'>[] {
  if (!isSeq(node))
    return entriesOf(node).flatMap(([name, value, replace]) =>
      isScalar(value) && !isNull(value) && value.tag !== '!reset'
        ? [{ name, value: value.source ?? '', replace }]
        : [],
    );
  return node.items.filter(isScalar).map((item) => {
    const [name = '', ...rest] = (item.source ?? '').split('=');
    const replace = (value: string | null): void => {
      node.items = node.items.flatMap((one) =>
        one !== item ? [one] : value === null ? [] : [`${name}=${value}`],
      );
    };
    return { name, value: rest.join('='), replace };
  });
}

/** Whether a scalar means null. The loader's documents leave each scalar as text. */
function isNull({ type, source = '' }: Scalar): boolean {
  return type === 'PLAIN' && resolvePlain(source) === null;
}
