import type { ReactNode } from 'react';
import type { Body, Events, Message, Operation } from '../../api/operation.ts';
import type { Fields } from '../../base/shape.ts';
import type { FixAction } from '../../model/problems/fix.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { fixOperations } from '../data/fix-operations.ts';
import { useCan } from '../data/session.ts';
import { DialogButton } from './dialog.tsx';
import { Command } from './notes.tsx';

/** Makes the same call as a command of a fix. It asks first if something is given up. */
export function FixButton({ action }: { readonly action: FixAction }): ReactNode {
  const { label, command, loss, input } = action;
  const operation = fixOperations[action.operation];
  const isAllowed = useCan(operation?.permission === 'change' ? 'change' : 'admin');
  if (operation === undefined || !isAllowed) return null;
  const run = (): void =>
    void startChange(
      label,
      operation.response.kind === 'events'
        ? client.events(operation as Operation<Fields, Body, Events<ChangeEvent>>, input)
        : client.call(operation as Operation<Fields, Body, Message<unknown>>, input),
      // The result of a restore says where the former data is.
      { isKept: ['restoreProject', 'restoreVolume'].includes(action.operation) },
    );
  if (loss === undefined)
    return (
      <button type="button" title={command} onClick={run}>
        {label}
      </button>
    );
  return (
    <DialogButton label={label} title={`${label}?`} verb={label} isDestructive onConfirm={run}>
      <p>{loss}</p>
      <Command text={command} />
    </DialogButton>
  );
}
