import { compareText } from '../../base/compare-text.ts';
import { mapOf, object, text } from '../../base/shape.ts';
import { isLocalRepository } from '../data/restic-variables.ts';
import { collection } from '../record.ts';
import type { BackupPlan } from '../schedules/schedules.ts';

type Variables = Readonly<Record<string, string>>;

/** By the name of the storage. Each schedule has a copy of `repository`, because managers of 0.4.0 only read that. */
export const storageRecords = collection('backup-storages', object({ repository: mapOf(text) }));

/** A repository with its password and keys, and the names of the schedules that write to it. */
export type BackupStorage = {
  readonly name: string;
  readonly repository: Variables;
  readonly schedules: readonly string[];
};

/** Where a repository is; empty if the variables name none. */
export function addressOf(repository: Variables): string {
  return repository['RESTIC_REPOSITORY'] ?? '';
}

export function hasSameAddress(a: Variables, b: Variables): boolean {
  return addressOf(a).replace(/\/+$/, '') === addressOf(b).replace(/\/+$/, '');
}

/** Each node can have its own repository at a local path, so there only the password tells them apart. */
export function isSameRepository(a: Variables, b: Variables): boolean {
  const passwords = new Set([a, b].flatMap((one) => one['RESTIC_PASSWORD'] || []));
  return hasSameAddress(a, b) && (!isLocalRepository(addressOf(a)) || passwords.size < 2);
}

/** Every repository that the cluster knows, once. One that was given no name has that of its first schedule. */
export function storagesAmong(
  named: readonly Omit<BackupStorage, 'schedules'>[],
  schedules: readonly { readonly name: string; readonly plan: BackupPlan }[],
): BackupStorage[] {
  const all = named.map((one) => ({ ...one, schedules: [] as string[] }));
  for (const { name, plan } of schedules.toSorted((a, b) => compareText(a.name, b.name))) {
    if (plan.source.kind === 'store') continue;
    const { repository } = plan.source;
    const known = all.find((one) => isSameRepository(one.repository, repository));
    known?.schedules.push(name);
    if (known === undefined) all.push({ name: freeName(name, all), repository, schedules: [name] });
  }
  return all.sort((a, b) => compareText(a.name, b.name));
}

/** `wanted`, or the first of `wanted-2`, `wanted-3` and so on that is not taken. */
export function freeName(wanted: string, taken: readonly { readonly name: string }[]): string {
  let name = wanted;
  for (let count = 2; taken.some((one) => one.name === name); count += 1) name = `${wanted}-${count}`;
  return name;
}
