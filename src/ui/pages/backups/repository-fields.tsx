import type { ReactNode } from 'react';
import { isAppError } from '../../../base/app-error.ts';
import { fieldOf } from '../../parts/dialog.tsx';
import { Choice, Field, TextField } from '../../parts/fields.tsx';

export type Repository = Readonly<Record<string, string>>;

/** `isOptional`: a schedule can supply the repository. `canCreate`: the form writes to it. */
export function RepositoryFields(props: {
  readonly isOptional?: boolean;
  readonly canCreate?: boolean;
}): ReactNode {
  const { isOptional = false, canCreate = false } = props;
  return (
    <>
      <Field
        label="Repository"
        name="repository"
        placeholder="/srv/backups or s3:…"
        about="Where restic keeps the backups. A directory is lost with its server."
        required={!isOptional}
      />
      <Field
        label="Its password"
        name="password"
        type="password"
        about={canCreate ? 'Keep a copy elsewhere: no backup can be read without it.' : undefined}
        required={!isOptional}
      />
      <TextField
        label="Variables of its storage"
        name="variables"
        rows={2}
        placeholder="AWS_ACCESS_KEY_ID=…"
        about={`One on each line.${isOptional ? ' Leave all three empty to use those of the schedule.' : ''}`}
      />
      {canCreate && <Choice name="create">Create the repository if there is none</Choice>}
    </>
  );
}

/** The variables of restic; none if the form names no repository. */
export function repositoryOf(form: FormData): Repository {
  const place = fieldOf(form, 'repository').trim();
  if (place === '') return {};
  const variables = fieldOf(form, 'variables')
    .split('\n')
    .map((one) => one.trim())
    .filter((one) => one !== '')
    .map((line) => [line.replace(/=.*/, ''), line.replace(/^[^=]*=?/, '')] as const);
  return {
    ...Object.fromEntries(variables),
    RESTIC_REPOSITORY: place,
    RESTIC_PASSWORD: fieldOf(form, 'password'),
  };
}

/** For a call without a repository: null if no schedule has supplied one. */
export function nullWithoutSchedule(error: unknown): null {
  if (isAppError(error) && error.fact?.kind === 'wrong-input' && error.fact.input === '--repo')
    return null;
  throw error;
}
