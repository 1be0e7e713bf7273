import { listVariables, readRevision, readVariables } from '../../../api/revisions.ts';
import { AppError } from '../../../base/app-error.ts';
import type { Variable, VariableSet } from '../../../model/revisions/variables.ts';
import { usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { forShell } from '../../application/hints.ts';

export type Pairs = readonly (readonly [name: string, value: string])[];
type Owner = { readonly project: string; readonly set?: VariableSet };

/** Names the variables that have another stored value, and returns the pairs to store. */
export async function reportReplaced(
  context: CliContext,
  { keepsExisting, ...owner }: Owner & { readonly keepsExisting: boolean },
  pairs: Pairs,
): Promise<Pairs> {
  const client = await context.daemon();
  const stored = new Map(Object.entries(await client.call(readVariables, owner)));
  const names = [...new Map(pairs)].flatMap(([name, value]) =>
    (stored.get(name)?.value || value) === value ? [] : name,
  );
  if (keepsExisting) {
    if (names.length > 0)
      await context.err.write(`These keep their stored values: ${names.join(', ')}\n`);
    return pairs.filter(([name]) => !stored.get(name)?.value);
  }
  if (names.length === 0) return pairs;
  await context.err.write(`warning: this replaces the stored values of ${names.join(', ')}\n`);
  const { project, set = 'production' } = owner;
  const { revision } = await client.call(readRevision, { project });
  const kept = names.filter((name) => revision?.source?.stored[name] === stored.get(name)?.value);
  if (set === 'production' && kept.length > 0)
    await context.err.write(
      forShell(
        context,
        `  to undo that: flotilla env set -p ${project} --from-revision ${revision?.number} ${kept.join(' ')}\n`,
      ),
    );
  return pairs;
}

/**
 * Returns the stored values that a revision has used. One that was a secret, has become one, or has been removed since
 * comes back as a secret, unless the user has given it a mark.
 */
export async function formerVariables(
  context: CliContext,
  {
    revision: number,
    names,
    isSecret,
    isPublic,
    ...owner
  }: Owner &
    Pick<Variable, 'isSecret' | 'isPublic'> & {
      readonly revision: string;
      readonly names: readonly string[];
    },
): Promise<Record<string, Variable>> {
  if (!/^\d{1,9}$/.test(number)) throw usage('--from-revision takes the number of a revision');
  const { project } = owner;
  const client = await context.daemon();
  const { revision } = await client.call(readRevision, { project, revision: Number(number) });
  const former = new Map(Object.entries(revision?.source?.stored ?? {}));
  const missing = names.filter((name) => !former.has(name));
  if (missing.length > 0)
    throw new AppError({
      code: 'CLUSTER_REVISION_NOT_FOUND',
      message:
        revision === null
          ? `${project} has no revision ${number}`
          : `revision ${number} of ${project} has used no stored value of ${missing.join(', ')}`,
      hint: `to list the revisions: flotilla app history -p ${project}`,
    });
  const stored = await client.call(listVariables, owner);
  const production = await client.call(listVariables, { project });
  const isHidden = (name: string): boolean =>
    revision?.source?.secretNames?.includes(name) === true ||
    [stored, production].some((all) => !Object.hasOwn(all, name) || all[name]?.isSecret === true);
  return Object.fromEntries(
    names.map((name) => [
      name,
      { value: former.get(name) ?? '', isPublic, isSecret: isSecret ?? (!isPublic && isHidden(name)) },
    ]),
  );
}
