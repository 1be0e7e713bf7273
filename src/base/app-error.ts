import type { Diagnostic } from './diagnostic.ts';
import type { ErrorCode } from './error-codes.ts';
import type { ErrorFact } from './error-fact.ts';
import { shorten } from './shorten.ts';

/** Where an error is: in a file (line and column start at 1) or in a named object. */
export type Place =
  | {
      readonly kind: 'file';
      readonly file: string;
      readonly line: number;
      readonly column: number;
    }
  | { readonly kind: 'object'; readonly object: string };

export type AppErrorFields = {
  readonly code: ErrorCode;
  /** What happened, to which object, with the offending value. */
  readonly message: string;
  /** How to fix it; if possible, a command or text to paste. */
  readonly hint?: string | undefined;
  readonly fact?: ErrorFact | undefined;
  readonly at?: Place | undefined;
  /**
   * All errors by their paths in the model, if there are several, or if each belongs to a place in the
   * application.
   */
  readonly reasons?: readonly Diagnostic[] | undefined;
  readonly cause?: unknown;
  /** Another attempt may succeed, although the code does not say so: see failure.ts. */
  readonly isTemporary?: boolean | undefined;
  /** The pause that a server has asked for. It is not sent to clients. */
  readonly retryAfterMs?: number | undefined;
};

type ErrorJson = {
  code: ErrorCode;
  message: string;
  hint?: string;
  fact?: ErrorFact;
  at?: Place;
  reasons?: readonly Diagnostic[];
  isTemporary?: true;
};

/** A message may quote a value from a request, and is copied to logs and responses. */
const messageCharsMax = 256 * 1024;

/** An expected failure. Callers match on `code`, never on class or text. */
export class AppError extends Error {
  readonly code: ErrorCode;
  readonly hint: string | undefined;
  readonly fact: ErrorFact | undefined;
  readonly at: Place | undefined;
  readonly reasons: readonly Diagnostic[];
  readonly isTemporary: boolean;
  readonly retryAfterMs: number;

  constructor(fields: AppErrorFields) {
    super(
      shorten(fields.message, messageCharsMax),
      fields.cause === undefined ? undefined : { cause: fields.cause },
    );
    this.name = 'AppError';
    this.code = fields.code;
    this.hint = fields.hint;
    this.fact = fields.fact;
    this.at = fields.at;
    this.reasons = fields.reasons ?? [];
    this.isTemporary = fields.isTemporary ?? false;
    this.retryAfterMs = fields.retryAfterMs ?? 0;
  }

  /** The error as it is sent to clients; the cause is not included. */
  toJSON(): ErrorJson {
    return {
      code: this.code,
      message: this.message,
      ...(this.hint === undefined ? {} : { hint: this.hint }),
      ...(this.fact && { fact: this.fact }),
      ...(this.at === undefined ? {} : { at: this.at }),
      ...(this.reasons.length === 0 ? {} : { reasons: this.reasons }),
      ...(this.isTemporary ? { isTemporary: true } : {}),
    };
  }
}

export function isAppError(error: unknown, code?: ErrorCode): error is AppError {
  return error instanceof AppError && (code === undefined || error.code === code);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** For `catch`: turns an expected failure into null. */
export function nullIfRefused(error: unknown): null {
  if (isAppError(error)) return null;
  throw error;
}
