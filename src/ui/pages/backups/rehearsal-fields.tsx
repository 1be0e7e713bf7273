import { type ReactNode, useState } from 'react';
import type { RehearsalPlan } from '../../../model/schedules/schedules.ts';
import { fieldOf } from '../../parts/dialog.tsx';
import { Choice, Field } from '../../parts/fields.tsx';

export function RehearsalFields({
  present,
}: {
  readonly present?: RehearsalPlan | undefined;
}): ReactNode {
  const [isOn, setOn] = useState(present !== undefined);
  const [command, setCommand] = useState(present?.check?.command ?? '');
  return (
    <>
      <Choice name="rehearse" checked={isOn} onChange={(event) => setOn(event.target.checked)}>
        Rehearse: restore each backup into an isolated copy
      </Choice>
      {isOn && (
        <div className="pair">
          <Field
            label="Command that checks the copy"
            name="check"
            value={command}
            onChange={(event) => setCommand(event.target.value)}
            placeholder="test -s /data/db"
            about="Optional. The run fails if this fails."
          />
          <Field
            label="Service that runs it"
            name="checkService"
            defaultValue={present?.check?.service}
            required={command.trim() !== ''}
          />
        </div>
      )}
    </>
  );
}

export function rehearsalOf(form: FormData): { readonly rehearsal?: RehearsalPlan } {
  if (!form.has('rehearse')) return {};
  const command = fieldOf(form, 'check').trim();
  return {
    rehearsal:
      command === '' ? {} : { check: { service: fieldOf(form, 'checkService').trim(), command } },
  };
}
