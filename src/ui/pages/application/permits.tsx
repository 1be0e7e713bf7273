import { Plus, ShieldCheck } from 'lucide-react';
import type { ReactNode } from 'react';
import { addPermits, listPermits, removePermits } from '../../../api/permits.ts';
import { permitHolderOf, previewProjectOf } from '../../../model/confine/names.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { type Started, startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useQuery } from '../../data/query.ts';
import { DialogButton, fieldOf, RemoveButton } from '../../parts/dialog.tsx';
import { Choice, Field } from '../../parts/fields.tsx';
import { Note } from '../../parts/notes.tsx';
import { Empty, Loaded } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { AskedPermits } from './asked-permits.tsx';

type Props = { readonly project: string; readonly hasPreviews: boolean };
type Row = { readonly holder: string; readonly permit: string };

/** The tab Permits of an application, which also has those of its previews. */
export function Permits({ project, hasPreviews }: Props): ReactNode {
  const previews = permitHolderOf(previewProjectOf(project, 'any'));
  const add = (form: FormData): Started => {
    const input = {
      project: form.has('previews') ? previews : project,
      permits: [fieldOf(form, 'permit').trim()],
    };
    return startChange('Add the permit', client.call(addPermits, input));
  };
  return (
    <>
      <div className="toolbar">
        <span className="muted grow">
          Pushes and deployers need a permit to use something of the host or of another application.
        </span>
        <DialogButton
          className="primary"
          label={
            <>
              <Plus /> New permit
            </>
          }
          title="New permit"
          verb="Add"
          onConfirm={add}
        >
          <Field
            label="Permit"
            name="permit"
            placeholder="path=/srv/media"
            about="A refused deployment names the permit that it needs."
            required
          />
          {hasPreviews && <Choice name="previews">For the previews instead of production</Choice>}
          <Note tone="warn">
            Many permits give root access to everybody who can push or deploy: <code>privileged</code>,{' '}
            <code>api-socket</code>, namespaces, most capabilities and devices, and paths of the system.
          </Note>
        </DialogButton>
      </div>
      <Loaded result={useQuery(listPermits, {}, { kinds: ['record'] })}>
        {(all) => (
          <>
            <AskedPermits
              project={project}
              given={all.find((one) => one.project === project)?.permits ?? []}
            />
            <PermitTable
              project={project}
              rows={all
                .filter((one) => [project, previews].includes(one.project))
                .flatMap((one) => one.permits.map((permit) => ({ holder: one.project, permit })))}
            />
          </>
        )}
      </Loaded>
    </>
  );
}

function PermitTable({
  project,
  rows,
}: {
  readonly project: string;
  readonly rows: readonly Row[];
}): ReactNode {
  if (rows.length === 0)
    return (
      <Empty icon={ShieldCheck} title="No permits">
        Paths in the project, and the time zone, need none.
      </Empty>
    );
  return (
    <Table
      label="Permits"
      rows={rows}
      keyOf={(one) => `${one.holder} ${one.permit}`}
      columns={[
        { title: 'Permit', cell: (one) => <span className="mono">{one.permit}</span> },
        { title: 'For', cell: (one) => (one.holder === project ? 'Production' : 'Previews') },
        {
          title: 'Actions',
          kind: 'actions',
          cell: (one) => (
            <RemoveButton
              what={`permit ${one.permit}`}
              onConfirm={() => startChange('Remove the permit', remove(one))}
            >
              <p>Containers that use it keep running. The next push that needs it is refused.</p>
            </RemoveButton>
          ),
        },
      ]}
    />
  );
}

async function* remove({ holder, permit }: Row): AsyncGenerator<ChangeEvent, void, undefined> {
  const { stillUsedBy } = await client.call(removePermits, { project: holder, permits: [permit] });
  if (stillUsedBy.length > 0)
    yield {
      kind: 'warning',
      code: '',
      message: `These services still use it: ${stillUsedBy.join(', ')}`,
    };
  yield { kind: 'done' };
}
