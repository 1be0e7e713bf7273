import {
  flag,
  mapOf,
  named,
  object,
  oneOf,
  optional,
  text,
  textLike,
  type ValueOf,
} from '../../base/shape.ts';
import { type Collection, collection } from '../record.ts';

export const variableSets = ['production', 'tests', 'previews'] as const;
export type VariableSet = (typeof variableSets)[number];
export const variableSet = oneOf(...variableSets);

export const variableName = textLike('the name of a variable', /^[A-Za-z_][\w.-]*$/);

export type Variable = ValueOf<typeof variable>;
export const variable = named(
  'Variable',
  '`isSecret`: lists and logs hide it. `isInherited`: it has the value that production has. `isOfDeployer`: a ' +
    'deployer has set it, so a deployment that uses it is limited to the permits of the application. ' +
    '`isPublic`: an image may have it as a build argument, whatever its name. ' +
    '`isGenerated`: the cluster has chosen the value, so a restore may replace it. ' +
    '`notInEffect`, only in a list, says why the containers that run do not have its value.',
  object({
    value: text,
    isSecret: optional(flag),
    isPublic: optional(flag),
    isInherited: optional(flag),
    isOfDeployer: optional(flag),
    isGenerated: optional(flag),
    notInEffect: optional(oneOf('changed', 'overridden', 'unused')),
  }),
);

export type Variables = Readonly<Record<string, Variable>>;
export const variables = mapOf(variable);

/** By `PROJECT/SET`. */
export const variableRecords: Collection<Variables> = /*@__PURE__*/ collection('variables', variables);

export const effectTexts = {
  changed: 'not applied yet',
  overridden: 'overridden by the shell or --env-file, or by `environment`',
  unused: 'new, or not used by the running revision',
} as const;

/** One set as JSON, and the sets of all applications. */
export const variablesCharsMax: number = 192 * 1024;
export const variableSetsMax: number = 1_000;

/** A shorter secret is not looked for in other text, which would have it by chance. */
export const secretCharsMin: number = 4;

export function valuesOf(all: Variables): Record<string, string> {
  return Object.fromEntries(Object.entries(all).map(([name, { value }]) => [name, value]));
}

/** The text of a `.env` file with exactly these values. */
export function dotenvText(values: Readonly<Record<string, string>>): string {
  const quoted = (value: string): string =>
    /^[\w.,:/@+-]*$/.test(value) ? value : `"${inDotenvQuotes(value)}"`;
  return Object.keys(values)
    .sort()
    .map((name) => `${name}=${quoted(values[name] ?? '')}\n`)
    .join('');
}

/** A value as it is written between the double quotes of an env file. */
export function inDotenvQuotes(value: string): string {
  const escapes: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };
  return value.replace(/[\\"$\n\r\t]/g, (one) => escapes[one] ?? `\\${one}`);
}
