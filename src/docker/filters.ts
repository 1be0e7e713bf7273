import type { AppError } from '../base/app-error.ts';
import { booleanOf } from '../base/boolean.ts';
import { isRecord } from '../base/record.ts';
import { hasLabel } from '../model/has-label.ts';
import { badRequest } from './errors.ts';

type Labels = Readonly<Record<string, string>>;

/**
 * The parameter `filters`, or the command's `--filter` flags. An object has to match every filter, and one of the
 * values of each.
 */
export class Filters {
  readonly #values = new Map<string, readonly string[]>();
  readonly #usage: ((message: string) => AppError) | undefined;

  /**
   * In: `{"a": ["x"]}` or `{"a": {"x": true}}`. Unknown filters are refused: clients delete what is listed.
   * `usage` makes the command's errors; Docker's API has DOCKER_BAD_REQUEST.
   */
  constructor(given: unknown, known: readonly string[], usage?: (message: string) => AppError) {
    this.#usage = usage;
    if (given !== null && !isRecord(given)) throw badRequest('invalid filter: it must be a JSON object');
    for (const [name, values] of Object.entries(given ?? {})) {
      if (!known.includes(name)) throw this.invalid(name, `the filters here are ${known.join(', ')}`);
      const list: unknown = isRecord(values) ? Object.keys(values) : (values ?? []);
      if (!Array.isArray(list) || !list.every((one) => typeof one === 'string'))
        throw badRequest(`invalid filter '${name}': its values must be a list of strings`);
      this.#values.set(name, list);
    }
  }

  /** `filter`: a name, or `name=value`. */
  invalid(filter: string, hint: string): AppError {
    const message = `invalid filter '${filter}'`;
    return this.#usage?.(`${message}: ${hint}`) ?? badRequest(message, hint);
  }

  /** Refuses a value that no object can have. `valid` describes the other values. */
  check(name: string, isValid: (value: string) => boolean, valid: string): void {
    const wrong = this.values(name).find((one) => !isValid(one));
    if (wrong !== undefined) throw this.invalid(`${name}=${wrong}`, `use ${valid}`);
  }

  checkOneOf(name: string, valid: readonly string[]): void {
    this.check(name, (one) => valid.includes(one), `one of ${valid.join(', ')}`);
  }

  /** Adds values that were given in another way, such as an older parameter. */
  add(name: string, values: readonly string[]): void {
    this.#values.set(name, [...this.values(name), ...values]);
  }

  values(name: string): readonly string[] {
    return this.#values.get(name) ?? [];
  }

  has(name: string): boolean {
    return this.values(name).length > 0;
  }

  /** Also true if the filter was not given. */
  some(name: string, matches: (value: string) => boolean): boolean {
    return !this.has(name) || this.values(name).some(matches);
  }

  equals(name: string, ...actual: readonly string[]): boolean {
    return this.some(name, (value) => actual.includes(value));
  }

  isPrefixOf(name: string, ...actual: readonly string[]): boolean {
    return this.some(name, (value) => actual.some((one) => one.startsWith(value)));
  }

  /** The values are regular expressions. The command refuses an invalid one; in the API, it matches the same text. */
  matches(name: string, ...actual: readonly string[]): boolean {
    return this.some(name, (value) => {
      if (actual.includes(value)) return true;
      const expression = expressionOf(value);
      if (expression === null && this.#usage !== undefined)
        throw this.invalid(`${name}=${value}`, 'use a regular expression');
      return actual.some((one) => expression?.test(one) === true);
    });
  }

  /** All values of `label` (`key` or `key=value`) have to match, and not all of `label!`. */
  matchesLabels(labels: Labels, name: string = 'label'): boolean {
    const hasAll = (filter: string): boolean =>
      this.values(filter).every((one) => hasLabel(labels, one));
    return hasAll(name) && !(this.has(`${name}!`) && hasAll(`${name}!`));
  }

  flag(name: string): boolean | undefined {
    const flags = new Set(this.values(name).map(booleanOf));
    if (flags.has(null) || flags.size > 1)
      throw this.invalid(`${name}=${this.values(name).join()}`, 'use true or false');
    return [...flags][0] ?? undefined;
  }
}

function expressionOf(source: string): RegExp | null {
  try {
    // `(?i)` is Go's way to ignore case.
    return source.startsWith('(?i)') ? new RegExp(source.slice('(?i)'.length), 'i') : new RegExp(source);
  } catch {
    return null;
  }
}
