import { type ReactNode, useState } from 'react';
import { listBackupStorages, type ListedBackupStorage } from '../../../api/schedules.ts';
import { isAppError } from '../../../base/app-error.ts';
import { client } from '../../data/client.ts';
import { type Result, useRead } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import { fieldOf } from '../../parts/dialog.tsx';
import { RepositoryFields, variablesOf } from './repository-fields.tsx';

/** The keys of a request that choose its repository. */
export type Repository = {
  readonly repository: Readonly<Record<string, string>>;
  readonly storage?: string;
};

/** No storage can have these names. */
const values = { scheduled: '', other: '(other)' };

export function useStorages(): Result<readonly ListedBackupStorage[]> {
  const isAdmin = useCan('admin');
  const read = async (signal: AbortSignal): Promise<readonly ListedBackupStorage[]> =>
    isAdmin ? client.call(listBackupStorages, {}, signal) : [];
  return useRead('backup storages', read, { kinds: ['record'] });
}

type Props = {
  /** The storage that is chosen at first. */
  readonly present?: string | undefined;
  /** Offers the repository of the data's schedule, which also deployers may use. */
  readonly hasSchedule?: boolean;
  readonly canCreate?: boolean;
  /** Replaces the fields of a repository that is used only once. */
  readonly newStorage?: ReactNode;
  readonly onChoose?: (chosen: Repository | null) => void;
};

/** Offers each storage by its name, so that nobody types a password twice. */
export function StorageChoice(props: Props): ReactNode {
  const { present, hasSchedule = false, canCreate = false, newStorage, onChoose } = props;
  const [chosen, choose] = useState<string | null>(null);
  const { data, problem } = useStorages();
  if (data === undefined && problem === null) return null;
  const storages = data ?? [];
  const value =
    chosen ?? (hasSchedule ? values.scheduled : (present ?? storages[0]?.name ?? values.other));
  const change = (next: string): void => {
    choose(next);
    onChoose?.(next === values.other ? null : { repository: {}, ...(next && { storage: next }) });
  };
  return (
    <>
      {(hasSchedule || storages.length > 0) && (
        <label>
          Storage
          <select name="storage" value={value} onChange={(event) => change(event.target.value)}>
            {hasSchedule && <option value={values.scheduled}>That of its schedule</option>}
            {storages.map(({ name, target }) => (
              <option key={name} value={name}>
                {name} · {target}
              </option>
            ))}
            <option value={values.other}>{newStorage ? 'A new storage' : 'Another repository'}</option>
          </select>
        </label>
      )}
      {value === values.other && (newStorage ?? <RepositoryFields canCreate={canCreate} />)}
    </>
  );
}

export function repositoryOf(form: FormData): Repository {
  const storage = fieldOf(form, 'storage');
  return Object.values(values).includes(storage)
    ? { repository: variablesOf(form) }
    : { repository: {}, storage };
}

/** For a call without a repository: null if no schedule has supplied one. */
export function nullWithoutSchedule(error: unknown): null {
  if (isAppError(error) && error.fact?.kind === 'wrong-input' && error.fact.input === '--repo')
    return null;
  throw error;
}
