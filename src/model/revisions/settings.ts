import type { Service } from '../project.ts';
import { overridePath } from './override.ts';
import type { RevisionSource } from './revision-source.ts';
import type { Variable } from './variables.ts';

// The settings of an application are its stored variables, the variables of `x-generate`, and its override file. All
// else that a revision was loaded from is its code.

/** The variables that a service names in `x-generate`. */
export function generatedNamesOf(service: Service): string[] {
  return [service['x-generate']].flat().filter((one) => typeof one === 'string');
}

/** The values of the shell and of `--env-file` that still count. A variable that was stored since replaces one. */
export function givenUnder(
  { given, shadowed }: Pick<RevisionSource, 'given' | 'shadowed'>,
  stored: Readonly<Record<string, string>>,
): Record<string, string> {
  const isKept = (name: string): boolean =>
    !Object.hasOwn(stored, name) || stored[name] === shadowed[name];
  return Object.fromEntries(Object.entries(given).filter(([name]) => isKept(name)));
}

/** Whether a source was loaded with exactly this override file. undefined: without one. */
export function hasOverride({ files, omitted }: RevisionSource, text: string | undefined): boolean {
  if (omitted.includes(overridePath)) return text !== undefined;
  const wanted = text === undefined ? undefined : base64Of(text);
  return (files[overridePath] ?? undefined) === wanted;
}

/** NOTE: browsers load this module, so it does without base/base64.ts. */
function base64Of(text: string): string {
  return btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''));
}

/** Why a source lacks the value of a stored variable; undefined if it has that value. */
export function whyNotIn(
  { stored, shadowed, given, readsDotenv }: RevisionSource,
  name: string,
  { value }: Variable,
): Variable['notInEffect'] {
  const running = given[name] ?? stored[name];
  // These choose files and profiles, and a revision keeps the result instead.
  if (running === value || name.startsWith('COMPOSE_')) return undefined;
  if (shadowed[name] === value) return 'overridden';
  return running !== undefined || readsDotenv ? 'changed' : 'unused';
}
