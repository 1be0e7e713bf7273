import type { Body, InputOf, Operation } from '../api/operation.ts';
import { AppError } from '../base/app-error.ts';
import { type Fields, object, type Parse, parseInput, type Problem, type Shape } from '../base/shape.ts';
import { validatorOf } from '../base/validator.ts';
import { validators as dropped } from './generated/new-keys-dropped.js';
import { validators as refused } from './generated/new-keys-refused.js';

/** A call as a server has read it. A stream in `body` is checked while it is read. */
export type GivenInput = { readonly parameters: unknown; readonly body: unknown };

/**
 * Checks a call against its declaration, and rejects it with all its problems at once. Errors: DAEMON_UNKNOWN_KEY if a
 * newer version could have sent it; DAEMON_BAD_REQUEST.
 */
export function checkInput<P extends Fields, B extends Body>(
  operation: Operation<P, B>,
  input: GivenInput,
): InputOf<P, B> {
  const { parameters, body } = operation;
  const given = parsePart(operation, 'parameters', {
    shape: object(parameters),
    value: input.parameters,
  });
  const content =
    body.kind === 'message'
      ? parsePart(operation, 'body', { shape: body.shape, value: input.body ?? {} })
      : checkStream(operation, input.body);
  const problems = [given, content].flatMap((one) => (one.kind === 'refused' ? one.problems : []));
  if (given.kind === 'refused' || content.kind === 'refused') throw refusal(problems);
  const checked = { ...given.value, ...(body.kind === 'nothing' ? {} : { body: content.value }) };
  // NOTE: InputOf is derived from the two shapes that were checked.
  return checked as InputOf<P, B>;
}

/** With the validator that ajv has compiled from the declaration: see build/input-validators.ts. */
function parsePart<T>(
  { method, path, newKeys }: Operation,
  part: keyof GivenInput,
  { shape, value }: { readonly shape: Shape<T>; readonly value: unknown },
): Parse<T> {
  const validator = validatorOf(newKeys === 'dropped' ? dropped : refused, `${method} ${path} ${part}`);
  return parseInput(shape, value, { root: '', validator, newKeys });
}

function checkStream(operation: Operation, stream: unknown): Parse<unknown> {
  const { body } = operation;
  // NOTE: servers pass a stream if the operation declares one.
  const value =
    body.kind === 'events'
      ? checkEvents(operation, body.shape, stream as AsyncIterable<unknown>)
      : stream;
  return { kind: 'parsed', value };
}

async function* checkEvents(
  operation: Operation,
  shape: Shape<unknown>,
  values: AsyncIterable<unknown>,
): AsyncGenerator<unknown, void, undefined> {
  for await (const value of values) {
    const event = parsePart(operation, 'body', { shape, value });
    if (event.kind === 'refused') throw refusal(event.problems);
    yield event.value;
  }
}

/** An error with every problem, each with its path. */
function refusal(problems: readonly Problem[]): AppError {
  return new AppError({
    code: problems.every((one) => one.isNewKey) ? 'DAEMON_UNKNOWN_KEY' : 'DAEMON_BAD_REQUEST',
    message: problems.map((one) => `${one.path || 'the body'} ${one.message}`).join('; '),
    hint:
      'docs/api.md describes every request; `flotilla version` shows whether the command and the ' +
      'daemon have the same version',
    at: { kind: 'object', object: problems[0]?.path ?? '' },
    fact: problems[0] && { kind: 'bad-field', path: problems[0].path, reason: problems[0].message },
  });
}
