import { isRecord } from '../../base/record.ts';
import { composeSchema } from '../generated/compose-schema.js';
import { resolveSchema, schemaOfKey } from './schema.ts';
import type { Schema } from './schema.ts';

/**
 * Explains how to write a value, with the schema's examples: `For example: "8080:80"`; without examples, what
 * the value must be.
 * In: a path such as `services.web.ports[0]`. Returns undefined if the schema does not help.
 */
export function exampleHint(path: string): string | undefined {
  let schema: Schema = composeSchema();
  let example: unknown;
  for (const step of path.match(/\[\d+\]|[^.[\]]+/g) ?? []) {
    const isIndex = step.startsWith('[');
    const next = stepInto(schema, step, isIndex);
    if (next === undefined) return undefined;
    schema = next;
    const inherited = isIndex && Array.isArray(example) ? example[0] : undefined;
    example = schema.examples?.[0] ?? inherited;
  }
  if (typeof example === 'string' || typeof example === 'number') {
    const needsQuotes = typeof example === 'string' && /[:\s]/.test(example);
    return `for example: ${needsQuotes ? JSON.stringify(example) : example}`;
  }
  if (Array.isArray(example) || isRecord(example) || schema.title === undefined) return undefined;
  return `it must be ${schema.title}`;
}

function stepInto(schema: Schema, step: string, isIndex: boolean): Schema | undefined {
  const branches =
    schema.oneOf === undefined
      ? [schema]
      : schema.oneOf.map((branch) => resolveSchema(branch, composeSchema()));
  for (const branch of branches) {
    const inner = isIndex ? branch.items : schemaOfKey(branch, step);
    if (inner !== undefined) return resolveSchema(inner, composeSchema());
  }
  return undefined;
}
