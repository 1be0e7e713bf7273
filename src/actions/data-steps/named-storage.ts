import { AppError } from '../../base/app-error.ts';
import { badRequest } from '../../base/bad-request.ts';
import type { Queries } from '../../manager/queries.ts';
import { isLimited, type Principal } from '../../model/access/user.ts';
import {
  addressOf,
  type BackupStorage,
  storageRecords,
  storagesAmong,
} from '../../model/backups/storages.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';

type Variables = Readonly<Record<string, string>>;
type Choice = { readonly storage?: string | undefined; readonly repository?: Variables | undefined };

export function storagesOf(queries: Pick<Queries, 'records'>): BackupStorage[] {
  return storagesAmong(
    queries.records(storageRecords).map(({ key, value }) => ({ name: key, ...value })),
    queries.records(backupRecords).map(({ key, value }) => ({ name: key, plan: value.plan })),
  );
}

/** The repository for an admin who names none: that of `backup storage add`, if exactly one was added. */
export function defaultRepository(
  queries: Pick<Queries, 'records'>,
  user: Principal | undefined,
): Variables | undefined {
  const [first, second] = queries.records(storageRecords);
  return isLimited(user) || second !== undefined ? undefined : first?.value.repository;
}

/** Errors: CLUSTER_BACKUP_NOT_FOUND. */
export function findStorage(queries: Pick<Queries, 'records'>, name: string): BackupStorage {
  const all = storagesOf(queries);
  const found = all.find((one) => one.name === name);
  if (found !== undefined) return found;
  const others = all.length === 0 ? '' : `choose one of ${all.map((one) => one.name).join(', ')}; or `;
  throw new AppError({
    code: 'CLUSTER_BACKUP_NOT_FOUND',
    message: `no such backup storage: ${name}`,
    hint: `${others}add it: flotilla backup storage add ${name} --repo REPOSITORY --init`,
  });
}

/** A request in which the variables of the storage have replaced its name. Errors: also DAEMON_NOT_PERMITTED. */
export function withStorage<Body extends Choice>(
  queries: Pick<Queries, 'records'>,
  { storage, ...body }: Body,
  user: Principal | undefined,
): Omit<Body, 'storage'> {
  if (storage === undefined) return body;
  if (isLimited(user))
    throw new AppError({
      code: 'DAEMON_NOT_PERMITTED',
      message: 'only an admin may choose a backup storage',
      hint: "leave out --storage, to use that of the application's schedule",
    });
  if (addressOf(body.repository ?? {}) !== '')
    throw badRequest('the request has both a storage and a repository', 'give only one of them');
  return { ...body, repository: findStorage(queries, storage).repository };
}
