import { isEqual } from '../../base/record.ts';
import { AppError } from '../../base/app-error.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { ConfigObject, SecretObject } from '../../model/objects.ts';
import type { Change } from '../../model/transaction.ts';
import { isLoginKey } from '../lower/logins.ts';
import { isPartKey } from '../lower/project-files.ts';
import { allOf, type View } from '../state/view.ts';
import { type IdGenerator, put, remove, unstored } from './draft.ts';
import { servicesUsing, userNames } from './users.ts';
import type { Ownership } from '../../model/access/ownership.ts';

/** Secrets and configs that are created by hand. Compose files refer to them with `external: true`. */

export type DataKind = 'secret' | 'config';
type Data = SecretObject | ConfigObject;

export type WantedData = Ownership & {
  readonly kind: DataKind;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly dataBase64: string;
};

/** The same as Docker's. */
const namePattern = /^[a-zA-Z0-9]+(?:[a-zA-Z0-9-_.]*[a-zA-Z0-9])?$/;
const nameCharsMax = 64;

/**
 * All secrets or configs, also those of applications, sorted by name. Leaves out logins and the files of projects,
 * which are stored in the same way.
 */
export function dataOf(view: View, kind: DataKind): Data[] {
  const all: readonly Data[] = kind === 'secret' ? allOf(view, 'secret') : allOf(view, 'config');
  return all
    .filter((one) => !isPartKey(one.key) && !isLoginKey(one.key))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * By id, name or the beginning of an id; names of secrets created by hand take precedence.
 * Errors: CLUSTER_SECRET_NOT_FOUND, CLUSTER_CONFIG_NOT_FOUND, also if it is ambiguous.
 */
export function findData(view: View, kind: DataKind, reference: string): Data {
  const all = dataOf(view, kind);
  const named = all.filter((one) => one.name === reference);
  const found = [
    all.filter((one) => one.id === reference),
    named.filter((one) => one.projectName === null),
    named,
    reference === '' ? [] : all.filter((one) => one.id.startsWith(reference)),
  ].find((list) => list.length > 0);
  const [first, ...others] = found ?? [];
  if (first !== undefined && others.length === 0) return first;
  throw new AppError({
    code: kind === 'secret' ? 'CLUSTER_SECRET_NOT_FOUND' : 'CLUSTER_CONFIG_NOT_FOUND',
    message:
      first === undefined
        ? `${kind} ${reference} not found`
        : `${kind} ${reference} is ambiguous (${others.length + 1} matches found)`,
    hint: kind === 'secret' ? 'flotilla secret ls' : 'flotilla config ls',
  });
}

/** Errors: CLUSTER_NAME_INVALID, CLUSTER_NAME_IN_USE, CLUSTER_DATA_TOO_LARGE. */
export function decideDataCreate(view: View, wanted: WantedData, idGenerator: IdGenerator): Data {
  const { kind, name, labels, dataBase64 } = wanted;
  if (!namePattern.test(name) || name.length > nameCharsMax)
    throw new AppError({
      code: 'CLUSTER_NAME_INVALID',
      message: `${JSON.stringify(name)} is not a valid name for a ${kind}`,
      hint: `use up to ${nameCharsMax} letters, digits, "_", "." and "-", with a letter or digit at both ends`,
    });
  if (dataOf(view, kind).some((one) => one.name === name))
    throw new AppError({
      code: 'CLUSTER_NAME_IN_USE',
      message: `${kind} ${name} already exists`,
      hint: 'choose another name, or remove the other one first',
    });
  const content = bytesFromBase64(dataBase64);
  if (content.length === 0 || content.length > limits.dataFileBytesMax)
    throw new AppError({
      code: 'CLUSTER_DATA_TOO_LARGE',
      message: `the ${kind} has ${content.length} bytes; it can have 1 to ${limits.dataFileBytesMax}`,
    });
  const fields = {
    id: idGenerator.id(),
    ...unstored,
    name,
    projectName: null,
    ...(wanted.ownerName !== undefined && { ownerName: wanted.ownerName }),
    key: name,
    labels,
    dataBase64,
    digest: sha256Hex(content),
  };
  return kind === 'secret' ? { kind: 'secret', ...fields } : { kind: 'config', ...fields };
}

export type DataLabels = Omit<WantedData, 'dataBase64'> & { readonly dataBase64?: string | undefined };

/** Errors: those of `findData`; CLUSTER_DATA_IMMUTABLE if another content is given. */
export function decideDataLabels(view: View, { kind, name, labels, dataBase64 }: DataLabels): Change[] {
  const found = findData(view, kind, name);
  if (dataBase64 !== undefined && sha256Hex(bytesFromBase64(dataBase64)) !== found.digest)
    throw new AppError({
      code: 'CLUSTER_DATA_IMMUTABLE',
      message: `${kind} ${found.name} has another content, and only updates to Labels are allowed`,
      hint: `give the new content another name, such as ${found.name}-v2`,
    });
  return isEqual(labels, found.labels) ? [] : [put({ ...found, labels })];
}

/** Errors: those of `findData`; CLUSTER_DATA_IN_USE. */
export function decideDataRemove(view: View, kind: DataKind, reference: string): Change[] {
  const found = findData(view, kind, reference);
  const users = servicesUsing(view, kind === 'secret' ? 'secrets' : 'configs', found.id);
  if (users.length === 0) return [remove(found)];
  throw new AppError({
    code: 'CLUSTER_DATA_IN_USE',
    message: `${kind} ${found.name} is in use by ${userNames(users)}`,
    hint:
      'remove these services first, or take it from them: ' +
      `flotilla service update --${kind}-rm ${found.name} SERVICE`,
  });
}
