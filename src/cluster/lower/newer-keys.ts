import { parseStrict } from '../../base/shape.ts';
import type { Service } from '../../model/project.ts';
import { serviceShape } from '../../model/project-shape.ts';
import { checkSupport, supportRows } from '../../model/support/check.ts';
import { pathText } from '../../base/key-words.ts';

/** NOTE: not the rules for values: an earlier version may have accepted more of them. */
const unsupported: ReadonlySet<unknown> = new Set(
  supportRows.map((row) => row.laptop).filter((verdict) => verdict.kind === 'refused'),
);

/**
 * The keys of a service that this version does not support. Managers reject those, so if there are any, a newer manager
 * has accepted them.
 */
export function newerKeysOf(spec: Service): readonly string[] {
  const text = JSON.stringify(spec);
  if (text !== last.text) last = { text, keys: findNewerKeys(spec) };
  return last.keys;
}

/** The containers of a service arrive together, each with its own copy of the definition. */
let last: { readonly text: string; readonly keys: readonly string[] } = { text: '', keys: [] };

function findNewerKeys(spec: Service): readonly string[] {
  const parsed = parseStrict(serviceShape, spec, '');
  const unknown = parsed.kind === 'parsed' ? [] : parsed.problems.filter((one) => one.isNewKey);
  const project = { name: 'app', services: { service: spec } };
  const known = checkSupport(project, { target: 'laptop' }).filter((one) =>
    unsupported.has(one.verdict),
  );
  return [...unknown.map((one) => one.path), ...known.map((one) => pathText(one.path.slice(2)))];
}
