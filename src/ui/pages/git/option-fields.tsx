import type { ReactNode } from 'react';
import { badRequest } from '../../../base/bad-request.ts';
import {
  type AppOptions,
  appOptionRows,
  appOptionsProblem,
  typedAppOptions,
} from '../../../model/app-options.ts';
import { fieldOf } from '../../parts/dialog.tsx';
import { Field, MoreFields } from '../../parts/fields.tsx';

/** The options of `git add` that say how a project is built and run. */
export function OptionFields({ present }: { readonly present: AppOptions | undefined }): ReactNode {
  return (
    <MoreFields title="Directory, commands, volumes and databases">
      {appOptionRows.map(({ key, flag, label, about }) => (
        <Field
          key={key}
          label={label}
          name={flag}
          defaultValue={textOf(present?.[key])}
          about={`${about}.`}
        />
      ))}
    </MoreFields>
  );
}

/** The options that the form has changed; undefined if there are none. Errors: DAEMON_BAD_REQUEST. */
export function changedOptions(form: FormData, present: AppOptions | undefined): AppOptions | undefined {
  const change = typedAppOptions(({ key, flag }) => {
    const text = fieldOf(form, flag).trim();
    if (text === textOf(present?.[key])) return [];
    // A field shows the whole list, so it replaces the stored one.
    return key === 'volumes' || key === 'databases'
      ? ['', ...text.split(',').filter((one) => one.trim() !== '')]
      : [text];
  });
  const problem = appOptionsProblem(change);
  if (problem !== null) throw badRequest(problem);
  return Object.keys(change).length === 0 ? undefined : change;
}

function textOf(value: AppOptions[keyof AppOptions]): string {
  return [value ?? []].flat().join(', ');
}
