import { AppError } from '../base/app-error.ts';
import { isRecord } from '../base/record.ts';
import { flag, listOf, optional, text, type ValuesOf } from '../base/shape.ts';

/** The parameters of an operation that creates an object or changes it. Without `update`, the body replaces it. */
export const updateParameters = { update: optional(flag), reset: optional(listOf(text)) };
export type Update = ValuesOf<typeof updateParameters>;

export const updateSummary =
  'With `update`, the settings that the body lacks are kept, except those in `reset`. Without it, a warning lists them';

/** The optional settings of an object: the name of each one's flag, and its path. A parent comes before its parts. */
export type Settings = Readonly<Record<string, string>>;

/** As a name in `reset`, it stands for every setting that the change doesn't name. */
export const allSettings = 'all';

type Change<Value> = Update & {
  readonly settings: Settings;
  /** What the object has now. Leave out the settings that don't fit the new object, and those with their default. */
  readonly present: object | undefined;
  readonly given: Value;
  readonly warn?: (warning: string) => void;
};

/** The one rule for changes: `given`, with the present value of each setting that it doesn't name. */
export function withKeptSettings<Value extends object>(change: Change<Value>): Value {
  const { settings, present, given, update = false, reset = [], warn } = change;
  checkReset(change);
  let result: unknown = given;
  const lost: string[] = [];
  for (const [name, dotted] of Object.entries(settings)) {
    const path = dotted.split('.');
    const former = valueAt(present, path);
    if (valueAt(given, path) !== undefined || !isSet(former)) continue;
    const isReset = reset.includes(name) || reset.includes(allSettings);
    result = withValue(result, path, update && !isReset ? former : undefined);
    if (!update && !isReset) lost.push(name);
  }
  if (lost.length > 0)
    warn?.(`DAEMON_SETTINGS_RESET: the request has reset what it doesn't name: ${lost.join(', ')}`);
  // NOTE: `present` has the same types at the paths of `settings`.
  return result as Value;
}

/** Writes each setting's value to its path in `object`. The caller answers for the types of the values. */
export function withSettings<Value extends object>(
  object: Value,
  settings: Settings,
  valueOf: (name: string) => unknown,
): Value {
  let result: unknown = object;
  for (const [name, path] of Object.entries(settings))
    result = withValue(result, path.split('.'), valueOf(name));
  return result as Value;
}

function checkReset({ settings, given, reset = [] }: Change<object>): void {
  for (const name of reset.filter((one) => one !== allSettings)) {
    const path = Object.hasOwn(settings, name) ? settings[name] : undefined;
    if (path === undefined)
      throw new AppError({
        code: 'DAEMON_BAD_REQUEST',
        message: `there is no setting ${JSON.stringify(name)} to reset`,
        hint: `give --reset one of these: ${[...Object.keys(settings), allSettings].join(', ')}`,
      });
    if (valueAt(given, path.split('.')) !== undefined)
      throw new AppError({
        code: 'DAEMON_BAD_REQUEST',
        message: `${name} is both set and reset`,
        hint: `leave out --reset ${name}, or the new value`,
      });
  }
}

function isSet(value: unknown): boolean {
  return (
    value !== undefined &&
    value !== false &&
    value !== '' &&
    !(Array.isArray(value) && value.length === 0)
  );
}

function valueAt(object: unknown, path: readonly string[]): unknown {
  return path.reduce((value, key) => (isRecord(value) ? value[key] : undefined), object);
}

/** A part of a setting that is absent stays absent. */
function withValue(object: unknown, [key = '', ...rest]: readonly string[], value: unknown): unknown {
  if (!isRecord(object)) return object;
  const { [key]: former, ...others } = object;
  const next = rest.length === 0 ? value : withValue(former, rest, value);
  return next === undefined ? others : { ...others, [key]: next };
}
