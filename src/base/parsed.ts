import type { ErrorFact } from './error-fact.ts';

/**
 * The result of parsing a short string: the value, or the reason why it is invalid and, if known, the
 * position.
 */
export type Parsed<T> = { readonly ok: true; readonly value: T } | Refusal;

export type Refusal = {
  readonly ok: false;
  readonly message: string;
  readonly fact?: ErrorFact;
  readonly offset?: number;
};

export function parsed<T>(value: T): Parsed<T> {
  return { ok: true, value };
}

export function refused(message: string, offset?: number): Refusal {
  return offset === undefined ? { ok: false, message } : { ok: false, message, offset };
}
