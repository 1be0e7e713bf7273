import { type ReactNode, useState } from 'react';
import { s3Address } from '../../../model/data/restic-variables.ts';
import { fieldOf } from '../../parts/dialog.tsx';
import { Choice, Field, MoreFields, TextField } from '../../parts/fields.tsx';

type Variables = Readonly<Record<string, string>>;

/** The fields that name a variable of restic each. */
const variableFields = {
  password: 'RESTIC_PASSWORD',
  keyId: 'AWS_ACCESS_KEY_ID',
  secretKey: 'AWS_SECRET_ACCESS_KEY',
  region: 'AWS_DEFAULT_REGION',
};

/** Where a repository is, and how to get in. `canCreate`: the form writes to it. */
export function RepositoryFields({ canCreate = false }: { readonly canCreate?: boolean }): ReactNode {
  const [isS3, setS3] = useState(true);
  return (
    <>
      <label>
        Kind of storage
        <select onChange={(event) => setS3(event.target.value === 's3')}>
          <option value="s3">S3, or compatible with it</option>
          <option value="other">A directory, or another repository of restic</option>
        </select>
      </label>
      {isS3 ? (
        <>
          <div className="pair">
            <Field
              label="Endpoint"
              name="endpoint"
              placeholder="s3.eu-central-1.amazonaws.com"
              required
            />
            <Field label="Bucket" name="bucket" placeholder="backups, or backups/folder" required />
          </div>
          <KeyFields isRequired />
        </>
      ) : (
        <Field
          label="Repository"
          name="repository"
          placeholder="/mnt/backups, sftp:… or rest:…"
          about="A directory is lost with its server."
          required
        />
      )}
      {canCreate ? (
        <NewPassword />
      ) : (
        <Field label="Password of the backups" name="password" type="password" required />
      )}
      <OtherVariables isS3={isS3} />
    </>
  );
}

export function KeyFields({ isRequired }: { readonly isRequired: boolean }): ReactNode {
  return (
    <div className="pair">
      <Field label="Access key ID" name="keyId" required={isRequired} />
      <Field label="Secret access key" name="secretKey" type="password" required={isRequired} />
    </div>
  );
}

export function OtherVariables({ isS3 }: { readonly isS3: boolean }): ReactNode {
  return (
    <MoreFields title={isS3 ? 'Region and other variables' : 'Keys and other variables'}>
      {isS3 && <Field label="Region" name="region" about="Only if the endpoint doesn't tell it." />}
      <TextField
        label="Variables of its storage"
        name="variables"
        rows={2}
        placeholder="B2_ACCOUNT_ID=…"
        about="One on each line, as restic's manual names them."
      />
    </MoreFields>
  );
}

/** The password is in view before the repository exists, because the daemon never tells it. */
function NewPassword(): ReactNode {
  const [suggested] = useState(() =>
    Array.from(crypto.getRandomValues(new Uint8Array(18)), (byte) =>
      byte.toString(16).padStart(2, '0'),
    ).join(''),
  );
  return (
    <>
      <Field
        label="Password of the backups"
        name="password"
        className="mono"
        defaultValue={suggested}
        spellCheck={false}
        about="It encrypts the backups, and is not shown again. For a repository that exists, enter its password."
        required
      />
      <Choice required>
        I have a copy of the password elsewhere. Without it, no backup survives the loss of this server.
      </Choice>
      <Choice name="create" defaultChecked>
        Create the repository if there is none
      </Choice>
    </>
  );
}

/** The variables of restic that the form has a value for. */
export function variablesOf(form: FormData): Variables {
  const lines = fieldOf(form, 'variables')
    .split('\n')
    .map((one) => one.trim())
    .filter((one) => one !== '')
    .map((line) => [line.replace(/=.*/, ''), line.replace(/^[^=]*=?/, '')] as const);
  const fields = Object.entries(variableFields).map(([field, name]) => {
    const value = fieldOf(form, field);
    return [name, field === 'password' ? value : value.trim()] as const;
  });
  const address = form.has('endpoint')
    ? s3Address(fieldOf(form, 'endpoint'), fieldOf(form, 'bucket'))
    : fieldOf(form, 'repository').trim();
  const filled = [...fields, ['RESTIC_REPOSITORY', address] as const].filter(
    ([, value]) => value !== '',
  );
  return Object.fromEntries([...lines, ...filled]);
}
