import { isRecord } from './record.ts';
import { rejectionOf, type Validator } from './validator.ts';

/**
 * Validation of JSON from outside. A shape describes a type and reports everything in a value that does not
 * match it, with paths. Types and shapes stay in sync: `object` derives the type from the shapes of its keys;
 * `struct` takes an existing type and requires a shape for each of its keys. For what the daemon receives, the build
 * compiles the shapes with ajv (`parseInput`).
 */
export type Shape<T> = {
  readonly check: Check;
  readonly isOptional: boolean;
  /** The shape as data: build/ generates validators, JSON Schemas and documentation from it. */
  readonly form: Form;
  readonly of?: T;
};

/** `schema`: the JSON Schema keywords for a single value. */
export type Form =
  | { readonly kind: 'leaf'; readonly schema: Readonly<Record<string, unknown>> }
  | { readonly kind: 'list'; readonly items: Shape<unknown> }
  | { readonly kind: 'pair'; readonly shapes: readonly [Shape<unknown>, Shape<unknown>] }
  | { readonly kind: 'map'; readonly values: Shape<unknown>; readonly keys?: Shape<string> | undefined }
  | { readonly kind: 'fields'; readonly fields: Fields; readonly hasExtensions: boolean }
  | { readonly kind: 'any-of'; readonly shapes: readonly Shape<unknown>[]; readonly tag?: string }
  | { readonly kind: 'nullable'; readonly shape: Shape<unknown> }
  | {
      readonly kind: 'named';
      readonly name: string;
      readonly about: string;
      readonly shape: Shape<unknown>;
    };

export type Fields = Readonly<Record<string, Shape<unknown>>>;
export type OptionalShape<T> = Shape<T> & { readonly isOptional: true };

/** The type that a shape checks for. */
export type ValueOf<S> = S extends { readonly of?: infer T } ? Exclude<T, undefined> : never;

/** The type of an object with these fields. */
export type ValuesOf<F extends Fields> = {
  readonly [K in keyof F as F[K] extends { readonly isOptional: true } ? never : K]: ValueOf<F[K]>;
} & {
  readonly [K in keyof F as F[K] extends { readonly isOptional: true } ? K : never]?:
    | ValueOf<F[K]>
    | undefined;
};

export type Problem = {
  readonly path: string;
  readonly message: string;
  /** A newer version may know this key. */
  readonly isNewKey?: true;
  /** The message without the value, if that may be a URL with a password. */
  readonly redacted?: string;
};
export type Parse<T> =
  | { readonly kind: 'parsed'; readonly value: T }
  | { readonly kind: 'refused'; readonly problems: readonly Problem[] };

type Check = (value: unknown, at: Place) => void;
type NewKeys = 'refused' | 'kept';
type Report = { readonly problems: Problem[]; readonly newKeys: NewKeys };

/** The path is only formatted if there is something to report. */
type Place = { readonly key: string | number; readonly parent: Place | null; readonly report: Report };

const problemsMax = 20;
const depthMax = 60;

/**
 * Parses a value from an untrusted sender. Reports up to 20 problems at once; unknown keys are errors.
 * Objects in the result have no prototype, so `constructor` is only a key if the sender included it.
 * In: `root`, the name of the value in paths; '' for none.
 */
export function parseStrict<T>(shape: Shape<T>, value: unknown, root: string): Parse<T> {
  return parseUntrusted(value, root, () => problemsOf(shape, value, { root, newKeys: 'refused' }));
}

/**
 * The same for input of the daemon: `validator` decides, and the shape only words the problems of a rejected value.
 * In: `newKeys`, what the validator was compiled to do with unknown keys; `dropped` also removes them from `value`.
 */
export function parseInput<T>(
  shape: Shape<T>,
  value: unknown,
  {
    root,
    validator,
    newKeys,
  }: { readonly root: string; readonly validator: Validator; readonly newKeys: 'refused' | 'dropped' },
): Parse<T> {
  return parseUntrusted(value, root, () => {
    if (validator(value)) return [];
    const problems = problemsOf(shape, value, {
      root,
      newKeys: newKeys === 'dropped' ? 'kept' : 'refused',
    });
    return problems.length > 0 ? problems : [{ path: root, message: rejectionOf(validator) }];
  });
}

function parseUntrusted<T>(
  value: unknown,
  root: string,
  findProblems: () => readonly Problem[],
): Parse<T> {
  const hostile = hostilePlace(value, { key: root, parent: null }, 0);
  const problems = hostile === null ? findProblems() : [hostile];
  // NOTE: the shape found no difference from T; the copy has the same keys and values.
  return problems.length === 0
    ? { kind: 'parsed', value: withoutPrototypes(value) as T }
    : { kind: 'refused', problems };
}

/**
 * Parses a value that this program wrote, possibly a newer version of it: unknown keys are ignored and kept.
 */
export function parseTolerant<T>(shape: Shape<T>, value: unknown, root: string): Parse<T> {
  const problems = problemsOf(shape, value, { root, newKeys: 'kept' });
  // NOTE: the shape found no difference from T.
  return problems.length === 0 ? { kind: 'parsed', value: value as T } : { kind: 'refused', problems };
}

/**
 * Like `parseTolerant`, for the text of a file that this program wrote. Invalid or truncated JSON is also
 * reported as a problem. Text from a user has to pass `limitedJson` first.
 */
export function parseJsonText<T>(
  shape: Shape<T>,
  json: string,
  root: string,
  revive?: (key: string, value: unknown) => unknown,
): Parse<T> {
  let value: unknown;
  try {
    value = JSON.parse(json, revive);
  } catch (error) {
    return { kind: 'refused', problems: [{ path: root, message: `is not JSON: ${String(error)}` }] };
  }
  return parseTolerant(shape, value, root);
}

/** All problems in one line. */
export function problemsText(problems: readonly Problem[]): string {
  return problems.map(({ path, message }) => `${path} ${message}`).join('; ');
}

function problemsOf(
  shape: Shape<unknown>,
  value: unknown,
  { root, newKeys }: { readonly root: string; readonly newKeys: NewKeys },
): readonly Problem[] {
  const problems: Problem[] = [];
  shape.check(value, { key: root, parent: null, report: { problems, newKeys } });
  return problems;
}

/** In: a value of bounded depth. */
function withoutPrototypes(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutPrototypes);
  if (!isRecord(value)) return value;
  const made: Record<string, unknown> = Object.create(null);
  for (const key of Object.keys(value)) made[key] = withoutPrototypes(value[key]);
  return made;
}

type Path = { readonly key: string | number; readonly parent: Path | null };

/**
 * Finds what must not appear at any depth, not even in the user's own keys: extreme nesting, the key
 * `__proto__`, and NUL characters, which end strings in the kernel.
 */
function hostilePlace(value: unknown, path: Path, depth: number): Problem | null {
  if (typeof value === 'string' && value.includes('\0'))
    return { path: pathText(path), message: 'contains a NUL character' };
  if (typeof value !== 'object' || value === null) return null;
  if (depth >= depthMax)
    return { path: pathText(path), message: `is nested deeper than ${depthMax} levels` };
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const inner: Path = { key, parent: path };
    if (typeof key === 'string' && (key === '__proto__' || key.includes('\0')))
      return { path: pathText(inner), message: "can't be a key" };
    const problem = hostilePlace(Reflect.get(value, key), inner, depth + 1);
    if (problem !== null) return problem;
  }
  return null;
}

function pathText(path: Path): string {
  const steps: string[] = [];
  for (let at: Path | null = path; at !== null; at = at.parent)
    steps.unshift(typeof at.key === 'number' ? `[${at.key}]` : `.${at.key}`);
  const text = steps.join('').replace(/^\.+/, '');
  return text.length <= 300 ? text : `${text.slice(0, 200)}…${text.slice(-60)}`;
}

function report(at: Place, message: string, more: Pick<Problem, 'isNewKey' | 'redacted'> = {}): void {
  const { problems } = at.report;
  if (problems.length < problemsMax) problems.push({ path: pathText(at), message, ...more });
}

function mismatch(at: Place, expected: string, value: unknown): void {
  const redacted = `must be ${expected}`;
  const mayBeUrl = typeof value === 'string' && value.includes(':');
  report(at, `${redacted}, not ${shown(value)}`, mayBeUrl ? { redacted } : {});
}

function shown(value: unknown): string {
  if (value === undefined) return 'missing';
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object') return 'an object';
  const text = typeof value === 'string' ? JSON.stringify(value) : String(value);
  return text.length <= 60 ? text : `${text.slice(0, 50)}… (${text.length} characters)`;
}

// The functions that create shapes have no side effects, so a bundler can remove unused shapes.

/*@__NO_SIDE_EFFECTS__*/
function leaf<T>(
  expected: string,
  schema: Readonly<Record<string, unknown>>,
  isRight: (value: unknown) => boolean,
): Shape<T> {
  const check: Check = (value, at) => {
    if (!isRight(value)) mismatch(at, expected, value);
  };
  return { isOptional: false, form: { kind: 'leaf', schema }, check };
}

export const text: Shape<string> = leaf(
  'a string',
  { type: 'string' },
  (value) => typeof value === 'string',
);
export const flag: Shape<boolean> = leaf(
  'true or false',
  { type: 'boolean' },
  (value) => typeof value === 'boolean',
);
export const number: Shape<number> = leaf('a number', { type: 'number' }, Number.isFinite);
export const integer: Shape<number> = leaf('a whole number', { type: 'integer' }, Number.isSafeInteger);
const year10000Ms = 253_402_300_800_000;
/** Milliseconds since 1970, until the year 9999: Date rejects much later times. */
export const time: Shape<number> = leaf(
  'a time',
  { type: 'number', minimum: 0, exclusiveMaximum: year10000Ms },
  (value) => typeof value === 'number' && value >= 0 && value < year10000Ms,
);
/** A single number, such as the version of a format. */
/*@__NO_SIDE_EFFECTS__*/
export function literal<const T extends number>(expected: T): Shape<T> {
  return leaf(String(expected), { const: expected }, (value) => value === expected);
}

/** For operations that return nothing. */
export const none: Shape<null> = leaf('null', { type: 'null' }, (value) => value === null);
/** Any JSON value. */
export const anything: Shape<unknown> = leaf('a value', {}, (value) => value !== undefined);

/*@__NO_SIDE_EFFECTS__*/
export function integerFrom(min: number, max: number): Shape<number> {
  const isRight = (value: unknown): boolean =>
    typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max;
  return leaf(
    `a whole number from ${min} to ${max}`,
    { type: 'integer', minimum: min, maximum: max },
    isRight,
  );
}

/*@__NO_SIDE_EFFECTS__*/
export function textLike(expected: string, pattern: RegExp): Shape<string> {
  return leaf(
    expected,
    { type: 'string', pattern: pattern.source },
    (value) => typeof value === 'string' && pattern.test(value),
  );
}

/*@__NO_SIDE_EFFECTS__*/
export function oneOf<const T extends string>(...words: readonly T[]): Shape<T> {
  return leaf(
    words.length === 1 ? `${words[0]}` : `one of ${words.join(', ')}`,
    { enum: words },
    (value) => words.some((word) => word === value),
  );
}

/*@__NO_SIDE_EFFECTS__*/
export function nullable<T>(shape: Shape<T>): Shape<T | null> {
  const check: Check = (value, at) => {
    if (value !== null) shape.check(value, at);
  };
  return { isOptional: false, form: { kind: 'nullable', shape }, check };
}

/** For an optional key. */
/*@__NO_SIDE_EFFECTS__*/
export function optional<T>(shape: Shape<T>): OptionalShape<T> {
  return { ...shape, isOptional: true };
}

/** Adds a name and a description for the generated schemas and documentation. */
/*@__NO_SIDE_EFFECTS__*/
export function named<T>(name: string, about: string, shape: Shape<T>): Shape<T> {
  return { isOptional: false, form: { kind: 'named', name, about, shape }, check: shape.check };
}

/** A value of one of two shapes; problems are reported for the second one. */
/*@__NO_SIDE_EFFECTS__*/
export function either<A, B>(
  isFirst: (value: unknown) => boolean,
  first: Shape<A>,
  second: Shape<B>,
): Shape<A | B> {
  return {
    isOptional: false,
    form: { kind: 'any-of', shapes: [first, second] },
    check: (value, at) => (isFirst(value) ? first : second).check(value, at),
  };
}

/**
 * One of several objects, distinguished by the value of their key `tag`. In: that value → the shape of the
 * object, including the key.
 */
/*@__NO_SIDE_EFFECTS__*/
export function variants<const F extends Fields>(tag: string, shapes: F): Shape<ValueOf<F[keyof F]>> {
  const known = new Map<unknown, Shape<unknown>>(Object.entries(shapes));
  const check: Check = (value, at) => {
    if (!isRecord(value)) return mismatch(at, 'an object', value);
    const shape = known.get(value[tag]);
    if (shape !== undefined) return shape.check(value, at);
    mismatch(
      { key: tag, parent: at, report: at.report },
      `one of ${[...known.keys()].join(', ')}`,
      value[tag],
    );
  };
  return { isOptional: false, form: { kind: 'any-of', shapes: Object.values(shapes), tag }, check };
}

/*@__NO_SIDE_EFFECTS__*/
export function listOf<T>(shape: Shape<T>): Shape<readonly T[]> {
  const check: Check = (value, at) => {
    if (!Array.isArray(value)) return mismatch(at, 'a list', value);
    value.forEach((one: unknown, index) =>
      shape.check(one, { key: index, parent: at, report: at.report }),
    );
  };
  return { isOptional: false, form: { kind: 'list', items: shape }, check };
}

/** A list with two items. */
/*@__NO_SIDE_EFFECTS__*/
export function pair<A, B>(first: Shape<A>, second: Shape<B>): Shape<readonly [A, B]> {
  const check: Check = (value, at) => {
    if (!Array.isArray(value) || value.length !== 2) return mismatch(at, 'a list of two', value);
    first.check(value[0], { key: 0, parent: at, report: at.report });
    second.check(value[1], { key: 1, parent: at, report: at.report });
  };
  return { isOptional: false, form: { kind: 'pair', shapes: [first, second] }, check };
}

/** A map with string keys. In: `keys`, their shape. */
/*@__NO_SIDE_EFFECTS__*/
export function mapOf<T>(shape: Shape<T>, keys?: Shape<string>): Shape<Readonly<Record<string, T>>> {
  const check: Check = (value, at) => {
    if (!isRecord(value)) return mismatch(at, 'an object', value);
    for (const [key, one] of Object.entries(value)) {
      const place: Place = { key, parent: at, report: at.report };
      keys?.check(key, place);
      shape.check(one, place);
    }
  };
  return { isOptional: false, form: { kind: 'map', values: shape, keys }, check };
}

/** An object with exactly these keys; its type is derived from them. */
/*@__NO_SIDE_EFFECTS__*/
export function object<const F extends Fields>(fields: F): Shape<ValuesOf<F>> {
  return withFields(fields, false);
}

/** A shape for each key of a type, except the user's extensions. */
type FieldsOf<T> = {
  readonly [K in keyof T as K extends `x-${string}` ? never : K]-?: undefined extends T[K]
    ? OptionalShape<Exclude<T[K], undefined>>
    : Shape<T[K]>;
};
type PlainFieldsOf<T> = {
  readonly [K in keyof T as K extends `x-${string}` ? never : K]-?: Shape<Exclude<T[K], undefined>>;
};

/**
 * An object of an existing type: all its keys, and, as everywhere in a compose file, extensions that start
 * with `x-`.
 */
/*@__NO_SIDE_EFFECTS__*/
export function struct<T>(fields: FieldsOf<T>): Shape<T> {
  return withFields(fields, true);
}

/** Like `struct`, with all keys optional. */
/*@__NO_SIDE_EFFECTS__*/
export function partial<T>(fields: PlainFieldsOf<T>): Shape<T> {
  return withFields(
    Object.fromEntries(
      Object.entries<Shape<unknown>>(fields).map(([key, shape]) => [key, optional(shape)]),
    ),
    true,
  );
}

function withFields<T>(fields: Fields, hasExtensions: boolean): Shape<T> {
  const known = new Map<string, Shape<unknown>>(Object.entries(fields));
  const isKnown = (key: string): boolean => known.has(key) || (hasExtensions && key.startsWith('x-'));
  const check: Check = (value, at) => {
    if (!isRecord(value)) return mismatch(at, 'an object', value);
    for (const [key, shape] of known) {
      const one = Object.hasOwn(value, key) ? value[key] : undefined;
      if (one === undefined && shape.isOptional) continue;
      shape.check(one, { key, parent: at, report: at.report });
    }
    if (at.report.newKeys === 'kept') return;
    for (const key of Object.keys(value))
      if (!isKnown(key))
        report({ key, parent: at, report: at.report }, 'is not a known key', { isNewKey: true });
  };
  return { isOptional: false, form: { kind: 'fields', fields, hasExtensions }, check };
}
