import { withoutLiterals } from '../../spec/print/without-literals.ts';
import type { Reporting } from '../events.ts';
import type { ReadContext } from '../read-project.ts';

/** The source of a preview or a test, without production's values in the override file of the application `owner`. */
export async function* withIsolatedOverride<Source extends ReadContext>(
  source: Source,
  { owner, set }: { readonly owner: string; readonly set: 'previews' | 'tests' },
): Reporting<Source> {
  if (!source.override) return source;
  const { text, removed } = withoutLiterals(source.override, Object.keys(source.variables ?? {}));
  if (removed.length > 0)
    yield {
      kind: 'warning',
      message:
        `${set} don't get production's values from the override file: ${removed.join(', ')} ` +
        `(to give them their own: flotilla env set ${owner} --for ${set} ${removed[0]}=VALUE)`,
    };
  return { ...source, override: text };
}
