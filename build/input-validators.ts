import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Ajv } from 'ajv';
import type { Operation } from '../src/api/operation.ts';
import { allOperations } from '../src/api/operations.ts';
import { object, type Shape } from '../src/base/shape.ts';
import { agentMessageShape } from '../src/wire/session-shape.ts';
import { type JsonSchema, schemaOfForm } from './shape-schema.ts';
import { compilerOptions, standaloneCode } from './standalone-code.ts';

const root = join(import.meta.dirname, '..');

type NewKeys = Operation['newKeys'];
/** The name of each validator, and its shape. */
type Shapes = readonly (readonly [string, Shape<unknown>])[];

/** Writes the validators for what the daemon receives: the input of every operation, and the messages of agents. */
export function generateInputValidators(): void {
  for (const newKeys of ['refused', 'dropped'] as const) {
    const shapes = allOperations.filter((one) => one.newKeys === newKeys).flatMap(inputShapes);
    writeModule(`src/actions/generated/new-keys-${newKeys}`, validatorsCode(shapes, newKeys));
  }
  writeModule('src/wire/generated/session', validatorsCode([['agent', agentMessageShape]], 'dropped'));
}

/** Under the names that actions/check-input.ts looks for. */
export function inputShapes({ method, path, parameters, body }: Operation): Shapes {
  const ofParameters = [`${method} ${path} parameters`, object(parameters)] as const;
  return 'shape' in body ? [ofParameters, [`${method} ${path} body`, body.shape]] : [ofParameters];
}

/** A module that exports `validators`, a map. Equal parts of the shapes are compiled once. */
export function validatorsCode(shapes: Shapes, newKeys: NewKeys): string {
  // Draft 7, because validators of later drafts track the evaluated keys, which makes the daemon larger.
  const ajv = new Ajv({
    ...compilerOptions,
    removeAdditional: newKeys === 'dropped',
    discriminator: true,
    // The patterns come from regular expressions without flags.
    unicodeRegExp: false,
  });
  const ids = new Map<string, string>();
  const idOf = (schema: JsonSchema): string => {
    const text = JSON.stringify(schema);
    const id = ids.get(text) ?? `shape${ids.size}`;
    if (!ids.has(text)) ajv.addSchema(schema, id);
    ids.set(text, id);
    return id;
  };
  const rows = shapes.map(([name, shape]) => [name, idOf(schemaOf(shape, idOf))] as const);
  const code = standaloneCode(ajv, Object.fromEntries(rows.map(([, id]) => [id, id])));
  const entries = rows.map(([name, id]) => `[${JSON.stringify(name)}, ${id}]`);
  // Nothing reads the place of an error in its schema, and ajv has no option to leave it out.
  const lean = code.replaceAll(/schemaPath:"[^"\\]*",/g, '');
  return `${lean}\nexport const validators = new Map([${entries.join(',\n')}]);\n`;
}

function schemaOf({ form }: Shape<unknown>, idOf: (schema: JsonSchema) => string): JsonSchema {
  if (form.kind === 'named') return schemaOf(form.shape, idOf);
  // Beyond this range, JSON's numbers are rounded.
  if (form.kind === 'leaf' && form.schema['type'] === 'integer')
    return { minimum: Number.MIN_SAFE_INTEGER, maximum: Number.MAX_SAFE_INTEGER, ...form.schema };
  const inner = (shape: Shape<unknown>): JsonSchema => {
    const schema = schemaOf(shape, idOf);
    return shape.form.kind === 'leaf' ? schema : { $ref: idOf(schema) };
  };
  // NOTE: `anyOf` would try the other variants too, and each of them would remove the keys that it doesn't know.
  if (form.kind === 'any-of' && form.tag !== undefined)
    return { type: 'object', discriminator: { propertyName: form.tag }, oneOf: form.shapes.map(inner) };
  // Draft 7 has no `prefixItems`.
  if (form.kind === 'pair')
    return { type: 'array', items: form.shapes.map(inner), additionalItems: false, minItems: 2 };
  return schemaOfForm(form, inner);
}

const declarations = `import type { Validator } from '../../base/validator.ts';
export declare const validators: ReadonlyMap<string, Validator>;
`;

function writeModule(path: string, code: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, `${path}.js`), code);
  writeFileSync(join(root, `${path}.d.ts`), declarations);
}
