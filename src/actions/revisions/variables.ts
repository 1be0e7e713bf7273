import { AppError } from '../../base/app-error.ts';
import { badRequest } from '../../base/bad-request.ts';
import type { Queries } from '../../manager/queries.ts';
import type { RecordTable } from '../../manager/records.ts';
import { isLimited, type Principal } from '../../model/access/user.ts';
import {
  branchVariable,
  dirVariable,
  hostVariable,
  parentOfPreview,
  previewRecords,
} from '../../model/git-previews.ts';
import { overrideRecords } from '../../model/revisions/override.ts';
import type { RevisionSource } from '../../model/revisions/revision-source.ts';
import { whyNotIn } from '../../model/revisions/settings.ts';
import {
  type Variable,
  type Variables,
  variableRecords,
  variablesCharsMax,
  type VariableSet,
  variableSets,
  variableSetsMax,
} from '../../model/revisions/variables.ts';
import { sourceRecords, type StoredSource } from '../git/records.ts';
import { sourcesLeftRunning, storedRevision } from '../../cluster/decide/revisions/stored-revision.ts';
import type { Service } from '../../model/project.ts';

// Version 0.2.0 has production's variables in the settings of a repository. So that such a leader can still deploy
// it, the settings have a copy of them. What only the settings have, or have with another value, counts as set.

type Place = { readonly project: string; readonly set?: VariableSet | undefined };
type Table = Pick<RecordTable, 'get'>;

/** When the variables or the override file of an application last changed. */
export function variablesChangedMs(queries: Pick<Queries, 'record'>, project: string): number {
  const times = [project, parentOfPreview(queries, project) ?? project].flatMap((name) => [
    queries.record(overrideRecords, name),
    ...variableSets.map((set) => queries.record(variableRecords, `${name}/${set}`)),
  ]);
  return Math.max(0, ...times.map((one) => one?.updatedMs ?? 0));
}

/** With their values, also for those that are inherited. A preview gets the set that its parent has for previews. */
export function variablesOf(queries: Pick<Queries, 'record'>, place: Place): Variables {
  const table: Table = { get: (of, key) => queries.record(of, key)?.value ?? null };
  const parent =
    (place.set ?? 'production') === 'production' ? parentOfPreview(queries, place.project) : null;
  if (parent !== null) {
    const { host = '', branch = '', dir } = table.get(previewRecords, place.project) ?? {};
    return {
      ...variablesOf(queries, { project: parent, set: 'previews' }),
      ...storedIn(table, place),
      [hostVariable]: { value: host },
      [branchVariable]: { value: branch, isOfDeployer: true },
      ...(dir !== undefined && { [dirVariable]: { value: dir } }),
    };
  }
  const production = storedIn(table, { project: place.project });
  const all = Object.entries(storedIn(table, place)).flatMap(([name, one]) => {
    if (one.isInherited !== true) return [[name, one]];
    return Object.hasOwn(production, name) ? [[name, { ...one, ...production[name] }]] : [];
  });
  return Object.fromEntries(all);
}

/** The override file. A preview has that of its parent, and the loader gives it hosts of its own. */
export function overrideOf(queries: Pick<Queries, 'record'>, project: string): string | undefined {
  return queries.record(overrideRecords, parentOfPreview(queries, project) ?? project)?.value.text;
}

/** Without the values of secrets. */
export function listedVariables(queries: Queries, place: Place): Record<string, Variable> {
  const isProduction = (place.set ?? 'production') === 'production';
  const source = isProduction ? storedRevision(queries.view(), place.project, null)?.source : null;
  const sources = source == null ? [] : [source, ...sourcesLeftRunning(queries.view(), place.project)];
  const specs = source == null ? [] : queries.services(place.project).map((one) => one.spec);
  return Object.fromEntries(
    Object.entries(variablesOf(queries, place)).map(([name, one]) => [
      name,
      {
        ...one,
        value: one.isSecret === true ? '' : one.value,
        notInEffect:
          whyNotInEffect(sources, name, one) ??
          (isShadowed(specs, name, one) ? 'overridden' : undefined),
      },
    ]),
  );
}

/** Whether a service has another value under the variable's name, and no service has its value anywhere. */
function isShadowed(specs: readonly Service[], name: string, { value }: Variable): boolean {
  const text = JSON.stringify(value).slice(1, -1);
  return specs.some((one) => one.environment?.[name] != null) && !JSON.stringify(specs).includes(text);
}

/** In: the source of the present revision, and then those of other revisions that containers run. */
function whyNotInEffect(
  sources: readonly RevisionSource[],
  name: string,
  variable: Variable,
): Variable['notInEffect'] {
  const reasons = sources.map((one) => whyNotIn(one, name, variable));
  return reasons[0] ?? (reasons.some((one) => one !== undefined) ? 'changed' : undefined);
}

export type VariablesEdit = Place & {
  /** null removes one. */
  readonly changes: Readonly<Record<string, Omit<Variable, 'isOfDeployer'> | null>>;
  readonly user: Principal | undefined;
  /** The repository, if the same edit changes it. */
  readonly source?: StoredSource;
};

/** Errors: DAEMON_BAD_REQUEST, BASE_LIMIT. */
export function editVariables(table: RecordTable, queries: Queries, edit: VariablesEdit): void {
  const { project, set = 'production', changes, user } = edit;
  const before = new Map(Object.entries(storedIn(table, edit)));
  const production = storedIn(table, { project });
  const after = new Map(before);
  for (const [name, one] of Object.entries(changes)) {
    if (one === null) {
      if (!after.delete(name)) throw unknown(edit, name, [...before.keys()]);
      continue;
    }
    if (one.isInherited === true && set === 'production')
      throw badRequest("only tests and previews can inherit production's variables");
    if (one.isInherited === true && !Object.hasOwn(production, name))
      throw unknown({ project }, name, Object.keys(production));
    if (one.value.includes('\0')) throw badRequest(`the value of ${name} contains a NUL character`);
    if (one.isPublic === true && one.isSecret === true)
      throw badRequest(`${name} can't be both public and secret`);
    if (one.isPublic === true && one.isInherited === true)
      throw badRequest(`an inherited variable is only public if production's ${name} is`);
    // The mark is about one value: the next one may be a password.
    const former = before.get(name);
    const staysPublic = one.isInherited !== true && former?.value === one.value && former.isPublic;
    const isPublic = one.isSecret !== true && (one.isPublic ?? staysPublic) === true;
    after.set(name, {
      ...(isPublic && { isPublic }),
      ...(one.isInherited === true ? { value: '', isInherited: true } : { value: one.value }),
      ...(!isPublic && (one.isSecret ?? former?.isSecret) === true ? { isSecret: true } : {}),
      ...(one.isGenerated === true ? { isGenerated: true } : {}),
      ...(isLimited(user) ? { isOfDeployer: true } : {}),
    });
  }
  const next = Object.fromEntries(after);
  const key = `${project}/${set}`;
  if (JSON.stringify(next).length > variablesCharsMax && Object.values(changes).some(Boolean))
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the variables of ${project} would have more than ${variablesCharsMax} characters`,
      hint: 'use a secret or a config for large values',
    });
  const isNew = after.size > 0 && table.get(variableRecords, key) === null;
  if (isNew && queries.records(variableRecords).length >= variableSetsMax)
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `there can be ${variableSetsMax} sets of variables`,
    });
  if (after.size === 0) table.remove(variableRecords, key);
  else table.put(variableRecords, key, next);
  const source = edit.source ?? table.get(sourceRecords, project);
  if (source !== null && set === 'production') table.put(sourceRecords, project, withCopy(source, next));
}

/** Sets the variables of a backup. Those that it lacks stay, unless `isWhole`. */
export function restoreVariables(
  table: RecordTable,
  {
    project,
    sets,
    isOfDeployer,
    isWhole = false,
  }: {
    readonly project: string;
    readonly sets: Readonly<Record<string, Variables>>;
    readonly isOfDeployer: boolean;
    readonly isWhole?: boolean;
  },
): void {
  for (const set of variableSets) {
    const saved = Object.entries(sets[set] ?? {}).map(([name, one]) => [
      name,
      {
        ...one,
        ...(one.isInherited === true ? { value: '' } : {}),
        ...(isOfDeployer ? { isOfDeployer } : {}),
      },
    ]);
    if (isWhole ? sets[set] === undefined : saved.length === 0) continue;
    const next = { ...(!isWhole && storedIn(table, { project, set })), ...Object.fromEntries(saved) };
    if (saved.length === 0) table.remove(variableRecords, `${project}/${set}`);
    else table.put(variableRecords, `${project}/${set}`, next);
    const source = table.get(sourceRecords, project);
    if (source !== null && set === 'production')
      table.put(sourceRecords, project, withCopy(source, next));
  }
}

/** Call it before a repository is removed. */
export function keepVariables(table: RecordTable, project: string): void {
  const all = storedIn(table, { project });
  if (Object.keys(all).length > 0) table.put(variableRecords, `${project}/production`, all);
}

export function removeVariables(
  table: RecordTable,
  project: string,
  sets: readonly VariableSet[] = variableSets,
): void {
  for (const set of sets) table.remove(variableRecords, `${project}/${set}`);
}

function storedIn(table: Table, { project, set = 'production' }: Place): Variables {
  const own = table.get(variableRecords, `${project}/${set}`) ?? {};
  const settings = set === 'production' ? table.get(sourceRecords, project)?.settings : undefined;
  const earlier = Object.entries({ ...settings?.variables, ...settings?.secrets }).flatMap(
    ([name, value]) =>
      value === null || own[name]?.value === value
        ? []
        : [[name, { value, isSecret: settings?.secrets?.[name] !== undefined, isOfDeployer: true }]],
  );
  return { ...own, ...Object.fromEntries(earlier) };
}

function withCopy(source: StoredSource, all: Variables): StoredSource {
  const those = (isSecret: boolean): Record<string, string> =>
    Object.fromEntries(
      Object.entries(all).flatMap(([name, one]) =>
        (one.isSecret === true) === isSecret ? [[name, one.value]] : [],
      ),
    );
  return { ...source, settings: { ...source.settings, variables: those(false), secrets: those(true) } };
}

function unknown(
  { project, set = 'production' }: Place,
  name: string,
  known: readonly string[],
): AppError {
  return new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: `${project} has no variable or secret ${name}${set === 'production' ? '' : ` for ${set}`}`,
    hint: `it has: ${known.join(', ') || 'none'}`,
  });
}
