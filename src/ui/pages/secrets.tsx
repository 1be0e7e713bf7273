import { KeyRound, Plus } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import { createData, listData, removeData } from '../../api/data.ts';
import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { type Started, startChange } from '../data/changes.ts';
import { client } from '../data/client.ts';
import { useRead } from '../data/query.ts';
import { useCan } from '../data/session.ts';
import { DialogButton, fieldOf, RemoveButton } from '../parts/dialog.tsx';
import { Field, TextField } from '../parts/fields.tsx';
import { Ago, ApplicationLink } from '../parts/marks.tsx';
import { Empty, Loaded, Page } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { applicationPath } from '../paths.ts';

type Kind = 'secret' | 'config';

async function readAll(signal: AbortSignal) {
  const lists = (['secret', 'config'] as const).map(async (kind) =>
    (await client.call(listData, { kind }, signal)).map((one) => ({ ...one, kind })),
  );
  return (await Promise.all(lists)).flat();
}

export function SecretsPage(): ReactNode {
  const canChange = useCan('change');
  return (
    <Page
      title="Secrets"
      about="Secrets and configs are mounted into containers as files. Nobody can read a secret back."
      actions={canChange && <NewSecret />}
    >
      <Loaded result={useRead('secrets', readAll, { kinds: ['secret', 'config'] })}>
        {(all) =>
          all.length === 0 ? (
            <Empty icon={KeyRound} title="No secrets">
              A compose file brings its own, or refers to one from here with <code>external: true</code>.
            </Empty>
          ) : (
            <Table
              label="Secrets and configs"
              rows={all}
              keyOf={(one) => one.id}
              columns={[
                { title: 'Name', cell: (one) => one.name },
                { title: 'Kind', cell: (one) => (one.kind === 'secret' ? 'Secret' : 'Config') },
                {
                  title: 'Application',
                  kind: 'wide',
                  cell: (one) => <ApplicationLink name={one.projectName} />,
                },
                { title: 'Created', kind: 'wide', cell: (one) => <Ago timeMs={one.createdMs} /> },
                canChange && {
                  title: 'Actions',
                  kind: 'actions',
                  cell: ({ id, kind, name, projectName }) =>
                    projectName !== null ? (
                      <Link
                        className="button"
                        href={`${applicationPath(projectName)}/edit`}
                        aria-label={`Edit ${name}`}
                      >
                        Edit
                      </Link>
                    ) : (
                      <>
                        <NewVersion kind={kind} name={name} />
                        <RemoveButton
                          what={`${kind} ${name}`}
                          onConfirm={() =>
                            startChange(`Remove ${name}`, client.call(removeData, { kind, name: id }))
                          }
                        >
                          <p>
                            This deletes the content of <strong>{name}</strong>. It can't be undone.
                          </p>
                        </RemoveButton>
                      </>
                    ),
                },
              ]}
            />
          )
        }
      </Loaded>
    </Page>
  );
}

function NewSecret(): ReactNode {
  const create = (form: FormData): Started =>
    startChange(
      `Create ${fieldOf(form, 'name')}`,
      createFrom(form, fieldOf(form, 'kind') === 'config' ? 'config' : 'secret'),
    );
  return (
    <DialogButton
      className="primary"
      label={
        <>
          <Plus /> New secret
        </>
      }
      title="New secret or config"
      verb="Create"
      onConfirm={create}
    >
      <div className="pair">
        <Field label="Name" name="name" required />
        <label>
          Kind
          <select name="kind">
            <option value="secret">Secret</option>
            <option value="config">Config</option>
          </select>
        </label>
      </div>
      <ContentFields />
      <p className="muted">
        For a password that changes, set a variable in the application's tab Configuration instead, and
        use it as <code>{'secrets: {db: {environment: DB_PASSWORD}}'}</code>.
      </p>
    </DialogButton>
  );
}

/** The content never changes, so that a rollback finds what its revision has used. */
function NewVersion({ kind, name }: { readonly kind: Kind; readonly name: string }): ReactNode {
  const [, stem = name, version = '1'] = /^(.*)_v(\d+)$/.exec(name) ?? [];
  const [next, setNext] = useState(`${stem}_v${Number(version) + 1}`);
  return (
    <DialogButton
      label="New version"
      name={`New version of ${name}`}
      title={`New version of ${name}`}
      verb="Create"
      onConfirm={(form) => startChange(`Create ${next}`, createFrom(form, kind))}
    >
      <Field
        label="Name"
        name="name"
        value={next}
        onChange={(event) => setNext(event.target.value)}
        required
      />
      <ContentFields />
      <p>
        Containers keep {name}. To switch an application, deploy it with{' '}
        <code>{`${kind}s: {${stem}: {external: true, name: ${next}}}`}</code>.
      </p>
    </DialogButton>
  );
}

function ContentFields(): ReactNode {
  const [hasFile, setFile] = useState(false);
  return (
    <>
      <TextField label="Content" name="content" disabled={hasFile} required />
      <Field
        label="Or a file"
        name="file"
        type="file"
        onChange={(event) => setFile(event.target.value !== '')}
      />
    </>
  );
}

async function createFrom(form: FormData, kind: Kind): Promise<void> {
  const content = new Blob([form.get('content') ?? form.get('file') ?? '']);
  if (content.size > limits.dataFileBytesMax)
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the content is larger than ${limits.dataFileBytesMax} bytes`,
    });
  const bytes = new Uint8Array(await content.arrayBuffer());
  const dataBase64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
  await client.call(createData, { kind, body: { name: fieldOf(form, 'name').trim(), dataBase64 } });
}
