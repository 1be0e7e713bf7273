import { AppError, type Place } from './app-error.ts';
import { isRecord } from './record.ts';
import type { Diagnostic } from './diagnostic.ts';
import type { ErrorCode } from './error-codes.ts';
import { type ErrorFact, isErrorFact } from './error-fact.ts';
import { anything, flag, listOf, mapOf, named, object, optional, type Shape, text } from './shape.ts';

/** `kind`, and the fields of that kind. */
export const errorFactShape = mapOf(text) as Shape<unknown> as Shape<ErrorFact>;

/** The response of every failed call, and the last value of a failed stream. */
export const errorEnvelope: Shape<unknown> = named(
  'Error',
  'Why a call failed. Scripts should check `code`; docs/errors.md lists all codes.',
  object({
    error: object({
      code: text,
      message: text,
      hint: optional(text),
      fact: optional(errorFactShape),
      at: optional(anything),
      reasons: optional(listOf(anything)),
      isTemporary: optional(flag),
    }),
  }),
);

export function isErrorEnvelope(value: unknown): boolean {
  return isRecord(value) && value['error'] !== undefined && Object.keys(value).length === 1;
}

/** Restores the AppError from an envelope, so that callers can match on its code. */
export function errorFromEnvelope(value: unknown): AppError {
  const error = isRecord(value) ? value['error'] : undefined;
  if (!isRecord(error))
    return new AppError({
      code: 'WIRE_BAD_JSON',
      message: 'the daemon reported an error without a message',
    });
  const { code, message, hint, fact, at, reasons, isTemporary } = error;
  return new AppError({
    code: isCode(code) ? code : 'BASE_INTERNAL',
    message: typeof message === 'string' ? message : 'unknown failure',
    hint: typeof hint === 'string' ? hint : undefined,
    fact: isErrorFact(fact) ? fact : undefined,
    at: placeFrom(at),
    reasons: Array.isArray(reasons) ? reasons.flatMap(reasonFrom) : undefined,
    isTemporary: isTemporary === true,
  });
}

/** NOTE: the other end may be newer, and have codes that this version doesn't know: they are only shown. */
function isCode(code: unknown): code is ErrorCode {
  return typeof code === 'string' && /^[A-Z]+(?:_[A-Z0-9]+)+$/.test(code);
}

function reasonFrom(value: unknown): Diagnostic[] {
  if (!isRecord(value)) return [];
  const { severity, code, message, hint, fact, path } = value;
  if (!isCode(code) || typeof message !== 'string') return [];
  return [
    {
      severity: severity === 'warning' ? 'warning' : 'error',
      code,
      message,
      line: 0,
      column: 0,
      ...(typeof hint === 'string' ? { hint } : {}),
      ...(isErrorFact(fact) && { fact }),
      ...(typeof path === 'string' ? { path } : {}),
    },
  ];
}

function placeFrom(value: unknown): Place | undefined {
  if (!isRecord(value)) return undefined;
  if (value['kind'] === 'object' && typeof value['object'] === 'string')
    return { kind: 'object', object: value['object'] };
  const { file, line, column } = value;
  const isFile = typeof file === 'string' && typeof line === 'number' && typeof column === 'number';
  return isFile ? { kind: 'file', file, line, column } : undefined;
}
