import { isRecord } from '../../base/record.ts';
import { rejectionOf } from '../../base/validator.ts';
import { composeSchema, isComposeModel } from '../generated/compose-schema.js';
import { badNumber, badText, duplicateItem, missingKey, unknownKey, wrongType } from './messages.ts';
import { fitsType, patternOf, resolveSchema, schemaOfKey, typesOf } from './schema.ts';
import type { ModelPath, Schema, SchemaError } from './schema.ts';
import { duplicateOf } from './unique.ts';

/** More than anyone reads; a malicious file could cause millions. */
const errorsMax = 100;

/**
 * Checks a model against schemas/compose.json: ajv decides, and `explain` words the errors of a rejected model.
 * Out: at most one error per position, in the order of the model; nothing if it is valid. For a union, the
 * errors are those of the branch that matches the value's type.
 */
export function validateModel(model: unknown): SchemaError[] {
  const errors = errorsOfJobs(model);
  if (isComposeModel(model)) return errors;
  explain({ schema: composeSchema(), value: model, path: [] }, errors);
  if (errors.length > 0) return errors;
  const message = `the file ${rejectionOf(isComposeModel)}`;
  return [{ path: [], on: 'value', keyword: 'type', code: 'SPEC_BAD_VALUE', message }];
}

/** Apart from `triggers`, a job has the keys of a service. A second copy of their rules would slow every start. */
function errorsOfJobs(model: unknown): SchemaError[] {
  const errors: SchemaError[] = [];
  const jobs = isRecord(model) ? model['jobs'] : undefined;
  for (const [name, job] of Object.entries(isRecord(jobs) ? jobs : {})) {
    if (!isRecord(job)) continue;
    const { triggers: _, ...value } = job;
    if (!isComposeModel({ services: { job: value } }))
      explain({ schema: { $ref: '#/definitions/service' }, value, path: ['jobs', name] }, errors);
  }
  return errors;
}

type Visit = { readonly schema: Schema; readonly value: unknown; readonly path: ModelPath };

function explain(visit: Visit, errors: SchemaError[]): void {
  if (errors.length >= errorsMax) return;
  const { value, path } = visit;
  const schema = resolveSchema(visit.schema, composeSchema());
  if (schema.oneOf !== undefined) {
    explainUnion({ schema, value, path }, errors);
    return;
  }
  const types = typesOf(schema);
  if (types.length > 0 && !types.some((type) => fitsType(value, type))) {
    errors.push(wrongType({ schema, value, path }));
    return;
  }
  if (typeof value === 'string') {
    const isBad =
      (schema.enum !== undefined && !schema.enum.includes(value)) ||
      (schema.pattern !== undefined && !patternOf(schema.pattern).test(value));
    if (isBad) errors.push(badText({ schema, value, path }));
  } else if (typeof value === 'number') {
    if (value < (schema.minimum ?? value) || value > (schema.maximum ?? value))
      errors.push(badNumber({ schema, value, path }));
  } else if (Array.isArray(value)) {
    explainList(schema, value, path, errors);
  } else if (isRecord(value)) {
    explainMap(schema, value, path, errors);
  }
}

function explainUnion({ schema, value, path }: Visit, errors: SchemaError[]): void {
  const branches = (schema.oneOf ?? []).map((branch) => resolveSchema(branch, composeSchema()));
  const fitting = branches.filter((branch) => typesOf(branch).some((type) => fitsType(value, type)));
  let best: SchemaError[] | undefined;
  for (const branch of fitting) {
    const found: SchemaError[] = [];
    // The title of the union describes all alternatives; the branch adds its rules.
    const { title: _, ...rules } = branch;
    const { oneOf: __, ...words } = schema;
    explain({ schema: { ...rules, ...words }, value, path }, found);
    if (best === undefined || found.length < best.length) best = found;
  }
  if (best === undefined)
    errors.push(wrongType({ schema: { ...schema, type: branches.flatMap(typesOf) }, value, path }));
  else errors.push(...best);
}

function explainList(
  schema: Schema,
  items: readonly unknown[],
  path: ModelPath,
  errors: SchemaError[],
): void {
  const before = errors.length;
  if (schema.items !== undefined)
    for (const [index, item] of items.entries())
      explain({ schema: schema.items, value: item, path: [...path, index] }, errors);
  if (schema.uniqueItems !== true || errors.length > before) return;
  const duplicate = duplicateOf(items);
  if (duplicate !== undefined)
    errors.push(
      duplicateItem({
        value: items[duplicate],
        path: [...path, duplicate],
      }),
    );
}

function explainMap(
  schema: Schema,
  map: Readonly<Record<string, unknown>>,
  path: ModelPath,
  errors: SchemaError[],
): void {
  for (const [key, value] of Object.entries(map)) {
    const inner = schemaOfKey(schema, key);
    if (inner !== undefined) explain({ schema: inner, value, path: [...path, key] }, errors);
    else if (schema.additionalProperties === false && errors.length < errorsMax)
      errors.push(unknownKey({ schema, root: composeSchema(), key, value, path }));
  }
  for (const key of schema.required ?? []) {
    if (!Object.hasOwn(map, key) && errors.length < errorsMax)
      errors.push(missingKey({ schema, root: composeSchema(), key, path }));
  }
}
