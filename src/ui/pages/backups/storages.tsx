import { KeyRound, Plus } from 'lucide-react';
import type { ReactNode } from 'react';
import * as api from '../../../api/schedules.ts';
import { freeName } from '../../../model/backups/storages.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { DialogButton, fieldOf, RemoveButton } from '../../parts/dialog.tsx';
import { Field } from '../../parts/fields.tsx';
import { Section } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { KeyFields, OtherVariables, RepositoryFields, variablesOf } from './repository-fields.tsx';
import { useStorages } from './storage-choice.tsx';

export function Storages(): ReactNode {
  const storages = useStorages().data ?? [];
  if (storages.length === 0) return null;
  return (
    <Section title="Storage">
      <Table
        label="Backup storage"
        rows={storages}
        keyOf={(one) => one.name}
        columns={[
          {
            title: 'Name',
            cell: (one) => (
              <>
                {one.name} <small>{one.target}</small>
              </>
            ),
          },
          { title: 'Schedules', kind: 'wide', cell: (one) => one.schedules.join(', ') || null },
          { title: 'Actions', kind: 'actions', cell: (one) => <StorageActions storage={one} /> },
        ]}
      />
    </Section>
  );
}

export function NewStorage(): ReactNode {
  return (
    <DialogButton
      label={
        <>
          <Plus /> New storage
        </>
      }
      title="New backup storage"
      verb="Test and save"
      onConfirm={(form) =>
        startChange(`Save storage ${fieldOf(form, 'storageName')}`, saveStorage(form))
      }
    >
      <StorageFields />
    </DialogButton>
  );
}

export function StorageFields(): ReactNode {
  const taken = useStorages().data;
  if (taken === undefined) return null;
  return (
    <>
      <Field
        label="Name of the storage"
        name="storageName"
        defaultValue={freeName('offsite', taken)}
        about="Schedules, restores and commands choose it by this name."
        required
      />
      <RepositoryFields canCreate />
    </>
  );
}

/** Tests and stores what `StorageFields` has. Out: the name. */
export async function saveStorage(form: FormData): Promise<string> {
  const name = fieldOf(form, 'storageName').trim();
  const body = { repository: variablesOf(form), isToCreate: form.has('create') };
  await client.call(api.putBackupStorage, { name, body });
  return name;
}

function StorageActions({ storage }: { readonly storage: api.ListedBackupStorage }): ReactNode {
  const { name, target, schedules } = storage;
  const isS3 = target.startsWith('s3:');
  const change = (form: FormData): Promise<unknown> =>
    client.call(api.putBackupStorage, { name, body: { repository: variablesOf(form) } });
  return (
    <>
      <button
        aria-label={`Test ${name}`}
        onClick={() => startChange(`Test ${name}`, client.call(api.testBackupStorage, { name }))}
      >
        Test
      </button>
      <DialogButton
        className="quiet"
        label={<KeyRound />}
        name={`Change the keys of ${name}`}
        title={`Change the keys of ${name}`}
        verb="Test and save"
        onConfirm={(form) => startChange(`Change ${name}`, change(form))}
      >
        <p>An empty field keeps its value. The schedules of {name} get the new values.</p>
        {isS3 && <KeyFields isRequired={false} />}
        <Field
          label="Password of the backups"
          name="password"
          type="password"
          about="Only if you have changed it with restic."
        />
        <OtherVariables isS3={isS3} />
      </DialogButton>
      {schedules.length === 0 && (
        <RemoveButton
          what={`storage ${name}`}
          onConfirm={() => startChange(`Remove ${name}`, client.call(api.removeBackupStorage, { name }))}
        >
          <p>
            Flotilla forgets its password and keys. Its backups stay, but can't be read without them.
          </p>
        </RemoveButton>
      )}
    </>
  );
}
