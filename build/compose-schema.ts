import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { _, Ajv } from 'ajv';
import type { Schema } from '../src/spec/schema/schema.ts';
import { compilerOptions, standaloneCode } from './standalone-code.ts';

const root = join(import.meta.dirname, '..');
const outDir = join(root, 'src/spec/generated');

const declarations = `import type { Validator } from '../../base/validator.ts';
import type { Schema } from '../schema/schema.ts';
export declare const composeSchema: () => Schema;
export declare const isComposeModel: Validator;
`;

/** Writes src/spec/generated: schemas/compose.json compiled by ajv, and as a value for error messages. */
export function generateComposeSchema(): void {
  const schema: Schema = JSON.parse(readFileSync(join(root, 'schemas/compose.json'), 'utf8'));
  const code = [
    `import { hasOnlyUnique } from '../schema/unique.ts';`,
    // NOTE: only error messages need the schema, so it stays a string until then.
    'let parsedSchema;',
    `export const composeSchema = () => parsedSchema ??= JSON.parse(${JSON.stringify(JSON.stringify(schema))});`,
    validatorCode(schema),
  ];
  mkdirSync(outDir, { recursive: true });
  writeFileSync(join(outDir, 'compose-schema.js'), `${code.join('\n')}\n`);
  writeFileSync(join(outDir, 'compose-schema.d.ts'), declarations);
}

function validatorCode(schema: Schema): string {
  const ajv = new Ajv(compilerOptions);
  // ajv compares all pairs of items, and a file can contain 100,000 ports.
  ajv.removeKeyword('uniqueItems').addKeyword({
    keyword: 'uniqueItems',
    type: 'array',
    code: (cxt) => cxt.pass(_`!${cxt.schemaCode} || hasOnlyUnique(${cxt.data})`),
  });
  const { definitions = {}, ...rules } = rulesOf(schema);
  const verdicts = Object.entries(definitions).map(([name, one]) => [name, withoutErrors(one)]);
  ajv.addSchema({ ...rules, definitions: Object.fromEntries(verdicts) }, 'compose');
  return standaloneCode(ajv, { isComposeModel: 'compose' });
}

/** The same rules. Within `not`, ajv generates no code that describes errors; the product words its own. */
function withoutErrors(schema: Schema): object {
  return { not: { not: schema } };
}

/** The schema without its wording, which ajv would copy into the code. */
function rulesOf({ title: _title, description: _about, examples: _examples, ...rules }: Schema): Schema {
  const { definitions, properties, patternProperties, items, oneOf } = rules;
  const each = (schemas: Readonly<Record<string, Schema>>): Record<string, Schema> =>
    Object.fromEntries(Object.entries(schemas).map(([key, one]) => [key, rulesOf(one)]));
  return {
    ...rules,
    ...(definitions && { definitions: each(definitions) }),
    ...(properties && { properties: each(properties) }),
    ...(patternProperties && { patternProperties: each(patternProperties) }),
    ...(items && { items: rulesOf(items) }),
    ...(oneOf && { oneOf: oneOf.map(rulesOf) }),
  };
}
