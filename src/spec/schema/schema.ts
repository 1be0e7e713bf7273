import type { ErrorCode } from '../../base/error-codes.ts';
import type { ErrorFact } from '../../base/error-fact.ts';
import { isRecord } from '../../base/record.ts';

export type ModelPath = readonly (string | number)[];

/** An error in a model, with its position. */
export type SchemaError = {
  readonly path: ModelPath;
  /** Whether the key itself is invalid, or its value. */
  readonly on: 'key' | 'value';
  readonly fact?: ErrorFact | undefined;
  readonly keyword:
    | 'additionalProperties'
    | 'type'
    | 'required'
    | 'enum'
    | 'pattern'
    | 'minimum'
    | 'maximum'
    | 'uniqueItems';
  readonly code: ErrorCode;
  readonly message: string;
  readonly hint?: string;
};

/** The subset of JSON Schema that schemas/compose.json uses. */
export type Schema = {
  /** What the value must be; completes the sentence "X must be …". */
  readonly title?: string;
  /** What the value is for. */
  readonly description?: string;
  /** Examples of valid values. */
  readonly examples?: readonly unknown[];
  readonly $ref?: string;
  readonly definitions?: Readonly<Record<string, Schema>>;
  readonly type?: JsonType | readonly JsonType[];
  readonly enum?: readonly string[];
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: boolean;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly uniqueItems?: boolean;
  readonly oneOf?: readonly Schema[];
};

export type JsonType = 'null' | 'boolean' | 'integer' | 'number' | 'string' | 'array' | 'object';

/** Resolves the reference of a schema; keywords beside the reference take precedence. */
export function resolveSchema(schema: Schema, root: Schema): Schema {
  if (schema.$ref === undefined) return schema;
  const { $ref, ...words } = schema;
  const target = root.definitions?.[$ref.slice('#/definitions/'.length)];
  return target === undefined ? words : { ...resolveSchema(target, root), ...words };
}

/** The schema for a key of a mapping, by name or by pattern. */
export function schemaOfKey(schema: Schema, key: string): Schema | undefined {
  if (schema.properties !== undefined && Object.hasOwn(schema.properties, key))
    return schema.properties[key];
  for (const [pattern, inner] of Object.entries(schema.patternProperties ?? {}))
    if (patternOf(pattern).test(key)) return inner;
  return undefined;
}

const patterns = new Map<string, RegExp>();

export function patternOf(source: string): RegExp {
  const known = patterns.get(source);
  if (known !== undefined) return known;
  const pattern = new RegExp(source, 'u');
  patterns.set(source, pattern);
  return pattern;
}

export function typesOf(schema: Schema): readonly JsonType[] {
  if (schema.type === undefined) return [];
  return typeof schema.type === 'string' ? [schema.type] : schema.type;
}

export function fitsType(value: unknown, type: JsonType): boolean {
  switch (type) {
    case 'null':
      return value === null;
    case 'boolean':
    case 'string':
      return typeof value === type;
    case 'number':
      return typeof value === 'number' && Number.isFinite(value);
    case 'integer':
      return Number.isInteger(value);
    case 'array':
      return Array.isArray(value);
    case 'object':
      return isRecord(value);
  }
}
