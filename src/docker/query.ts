import { badRequest } from './errors.ts';
import { Filters } from './filters.ts';
import { limitedJson } from '../base/json-limits.ts';

/** The parameters of a request. An empty one counts as missing, and unknown ones are ignored, as Docker does. */
export class Query {
  readonly #given: URLSearchParams;

  constructor(given: URLSearchParams) {
    this.#given = given;
  }

  text(name: string): string | undefined {
    return this.#given.get(name) || undefined;
  }

  /** Errors: DOCKER_BAD_REQUEST. */
  required(name: string): string {
    const text = this.text(name);
    if (text === undefined) throw badRequest(`the parameter ${name} is missing`);
    return text;
  }

  /** A parameter that can be repeated. */
  texts(name: string): readonly string[] {
    return this.#given.getAll(name).filter((one) => one !== '');
  }

  flag(name: string, byDefault: boolean = false): boolean {
    const text = this.#given.get(name)?.trim().toLowerCase();
    return text === undefined ? byDefault : !['', '0', 'no', 'false', 'none'].includes(text);
  }

  /** Errors: DOCKER_BAD_REQUEST. */
  integer(name: string): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    if (/^[+-]?\d{1,15}$/.test(text)) return Number(text);
    throw badRequest(`the parameter ${name} must be an integer, not ${JSON.stringify(text)}`);
  }

  /** A parameter that contains JSON. Errors: DOCKER_BAD_REQUEST. */
  json(name: string): unknown {
    try {
      return JSON.parse(limitedJson(this.text(name) ?? 'null', `the parameter ${name}`));
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw badRequest(`the parameter ${name} is not valid JSON`);
    }
  }

  /** Errors: DOCKER_BAD_REQUEST, also for a filter that is not `known`. */
  filters(known: readonly string[]): Filters {
    return new Filters(this.json('filters'), known);
  }
}
