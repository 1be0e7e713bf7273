import type { ListedBackupStorage } from '../../api/schedules.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import {
  addressOf,
  type BackupStorage,
  hasSameAddress,
  isSameRepository,
  storageRecords,
} from '../../model/backups/storages.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import { openForStore } from '../app-backups/store.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { findStorage, storagesOf } from '../data-steps/named-storage.ts';
import { checkName, refusal } from './backup-plans.ts';

type Variables = Readonly<Record<string, string>>;

export function listStorages({ queries }: ManagerContext): ListedBackupStorage[] {
  return storagesOf(queries).map(({ name, repository, schedules }) => ({
    name,
    target: withoutLogins(addressOf(repository)),
    schedules,
  }));
}

/** Stores a storage once the leader could write to it, and gives its schedules the same keys. */
export async function putStorage(
  context: ManagerContext,
  wanted: {
    readonly name: string;
    readonly repository: Variables;
    readonly isToCreate?: boolean | undefined;
  },
  caller: Caller,
): Promise<void> {
  const { name, isToCreate } = wanted;
  checkName(name);
  const { repository } = changedStorage(context, wanted);
  await openForStore(context, { repository, isToCreate }, caller);
  // Another call may have taken the name or the repository meanwhile.
  const { schedules } = changedStorage(context, wanted);
  await context.records.edit((table) => {
    table.put(storageRecords, name, { repository });
    for (const key of schedules) {
      const record = table.get(backupRecords, key);
      if (record === null || record.plan.source.kind === 'store') continue;
      const { plan } = record;
      const { source } = record.plan;
      if (hasSameAddress(source.repository, repository))
        table.put(backupRecords, key, {
          ...record,
          plan: { ...plan, source: { ...source, repository } },
        });
    }
  });
}

/** It gets the given variables, with the present value of the others. An empty value removes a variable. */
function changedStorage(
  { queries }: ManagerContext,
  { name, repository: given }: { readonly name: string; readonly repository: Variables },
): BackupStorage {
  const all = storagesOf(queries);
  const present = all.find((one) => one.name === name);
  const hasAddress = addressOf(given) !== '';
  if (present !== undefined && hasAddress && !hasSameAddress(present.repository, given))
    throw refusal(
      `storage ${name} is ${withoutLogins(addressOf(present.repository))}, and its address can't change`,
      'give the other repository a name of its own',
    );
  const former = present ?? all.find((one) => isSameRepository(one.repository, given));
  if (former !== undefined && former !== present && queries.record(storageRecords, former.name) !== null)
    throw refusal(`this repository is already the storage ${former.name}`, `choose ${former.name}`);
  const address = former && { RESTIC_REPOSITORY: addressOf(former.repository) };
  const merged = Object.entries({ ...former?.repository, ...given, ...address });
  const repository = Object.fromEntries(merged.filter(([, value]) => value !== ''));
  return { name, repository, schedules: former?.schedules ?? [] };
}

export async function testStorage(context: ManagerContext, name: string, caller: Caller): Promise<void> {
  await openForStore(context, findStorage(context.queries, name), caller);
}

export async function removeStorage({ queries, records }: ManagerContext, name: string): Promise<void> {
  const { schedules } = findStorage(queries, name);
  if (schedules.length > 0)
    throw refusal(
      `these schedules write to storage ${name}: ${schedules.join(', ')}`,
      'remove them first, or give them another storage',
    );
  await records.edit((table) => table.remove(storageRecords, name));
}
