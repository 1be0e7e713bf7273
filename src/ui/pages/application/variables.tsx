import { Braces, ClipboardPaste, Pencil, Plus } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import type { GitSource } from '../../../api/git.ts';
import { changeVariables, listVariables } from '../../../api/revisions.ts';
import { compareText } from '../../../base/compare-text.ts';
import { hideSecrets } from '../../../base/hide-secrets.ts';
import {
  effectTexts,
  type Variable,
  type VariableSet,
  variableSets,
} from '../../../model/revisions/variables.ts';
import { type Started, startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useQuery } from '../../data/query.ts';
import { DialogButton, fieldOf, RemoveButton } from '../../parts/dialog.tsx';
import { Choice, Field, TextField } from '../../parts/fields.tsx';
import { Note } from '../../parts/notes.tsx';
import { Empty, Loaded, useParameter } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { applicationPath } from '../../paths.ts';
import { DeployAgain } from '../git/controls.tsx';
import { PasteField, savePasted, SecretChoice } from './paste-variables.tsx';
import { isHeldBack } from './running-version.tsx';

type Row = readonly [name: string, variable: Variable];

type Props = { readonly project: string; readonly source: GitSource | undefined };

export function Variables({ project, source }: Props): ReactNode {
  const [chosen, choose] = useParameter('for');
  const set = variableSets.find((one) => one === chosen) ?? 'production';
  const [isChanged, setChanged] = useState(false);
  const listed = useQuery(listVariables, { project, set }, { kinds: ['record'] });
  const change = (name: string, variable: Variable | null): Started => {
    const call = client.call(changeVariables, {
      project,
      set,
      body: { variables: { [name]: variable } },
    });
    return startChange(
      `${variable === null ? 'Remove' : 'Set'} ${name}`,
      call.then(() => setChanged(true)),
    );
  };
  const save = (form: FormData): Started =>
    change(fieldOf(form, 'name').trim(), {
      value: fieldOf(form, 'value'),
      // Only “Change” can make a secret an ordinary variable.
      isSecret: form.has('secret') || (form.has('wasSecret') ? false : undefined),
      isInherited: form.has('inherit'),
    });
  const paste = (form: FormData): Started =>
    startChange(
      'Set variables',
      savePasted(project, form, [set]).then(() => setChanged(true)),
    );
  const actions = (row: Row): ReactNode => (
    <>
      <DialogButton
        className="quiet"
        label={<Pencil />}
        name={`Change ${row[0]}`}
        title={`Change ${row[0]}`}
        verb="Save"
        onConfirm={save}
      >
        <VariableFields set={set} row={row} />
      </DialogButton>
      <RemoveButton what={`variable ${row[0]}`} onConfirm={() => change(row[0], null)}>
        <p>Containers keep its value until the next deployment.</p>
      </RemoveButton>
    </>
  );
  return (
    <>
      <div className="toolbar">
        {source !== undefined && (
          <select
            aria-label="Set of variables"
            value={set}
            onChange={(event) => choose(event.target.value)}
          >
            {variableSets.map((one) => (
              <option key={one} value={one}>
                For {one}
              </option>
            ))}
          </select>
        )}
        <span className="muted grow">
          Compose files use them as <code>{'${NAME}'}</code>, or all at once with{' '}
          <code>env_file: .env</code>.
        </span>
        <DialogButton
          label={
            <>
              <ClipboardPaste /> Paste a .env file
            </>
          }
          title="Paste a .env file"
          verb="Save"
          onConfirm={paste}
        >
          <PasteField set={set} about="Variables that the text lacks stay as they are." isRequired />
          <SecretChoice />
        </DialogButton>
        <DialogButton
          className="primary"
          label={
            <>
              <Plus /> New variable
            </>
          }
          title="New variable"
          verb="Save"
          onConfirm={save}
        >
          <VariableFields set={set} existing={listed.data} />
        </DialogButton>
      </div>
      {isChanged && (
        <Note tone="info">
          <div className="spread">
            <NextStep project={project} source={source} set={set} />
          </div>
        </Note>
      )}
      <Loaded result={listed}>
        {(all) =>
          Object.keys(all).length === 0 ? (
            <Empty icon={Braces} title="No variables">
              Keep passwords and settings here instead of in the compose file. They are stored encrypted.
            </Empty>
          ) : (
            <Table<Row>
              label="Variables"
              rows={Object.entries(all).sort(([a], [b]) => compareText(a, b))}
              keyOf={([name]) => name}
              columns={[
                { title: 'Name', cell: ([name]) => <span className="mono">{name}</span> },
                {
                  title: 'Value',
                  cell: ([name, one]) => (
                    <>
                      {valueOf(name, one)}
                      {one.notInEffect && <small>{effectTexts[one.notInEffect]}</small>}
                    </>
                  ),
                },
                { title: 'Actions', kind: 'actions', cell: actions },
              ]}
            />
          )
        }
      </Loaded>
    </>
  );
}

function NextStep({ project, source, set }: Props & { readonly set: VariableSet }): ReactNode {
  const link = (tab: string, text: string): ReactNode => (
    <Link className="button" href={`${applicationPath(project)}/${tab}`}>
      {text}
    </Link>
  );
  if (set === 'previews')
    return (
      <>
        <p>The next run of each preview applies your changes.</p>
        {(source?.previews ?? []).length > 0 && link('previews', 'See the previews')}
      </>
    );
  return (
    <>
      <p>The next deployment applies your changes.</p>
      {source === undefined || isHeldBack(source) ? (
        link('edit', 'Review and deploy')
      ) : (
        <DeployAgain project={project} />
      )}
    </>
  );
}

function valueOf(name: string, { value, isSecret, isInherited }: Variable): ReactNode {
  if (isInherited === true) return <span className="tag">As in production</span>;
  return isSecret === true ? (
    <span className="tag">Secret</span>
  ) : (
    <span className="mono breaks">{hideSecrets({ [name]: value })[name]}</span>
  );
}

type FieldsProps = {
  readonly set: VariableSet;
  readonly row?: Row;
  /** The variables that a new one would replace. */
  readonly existing?: Readonly<Record<string, Variable>> | undefined;
};

function VariableFields({ set, row, existing = {} }: FieldsProps): ReactNode {
  const isSecret = row?.[1].isSecret === true;
  const [isInherited, setInherited] = useState(row?.[1].isInherited === true);
  const [name, setName] = useState('');
  const replaced = Object.hasOwn(existing, name) ? existing[name] : undefined;
  return (
    <>
      {row === undefined ? (
        <Field
          label="Name"
          name="name"
          onChange={(event) => setName(event.target.value.trim())}
          required
        />
      ) : (
        <input type="hidden" name="name" value={row[0]} />
      )}
      {replaced !== undefined && (
        <Choice key={name} required>
          Replace the present value of {name}
          {replaced.isSecret === true && ", which can't be shown. It stays a secret"}
        </Choice>
      )}
      {set !== 'production' && (
        <Choice
          name="inherit"
          checked={isInherited}
          onChange={(event) => setInherited(event.target.checked)}
        >
          Use the value that production has
        </Choice>
      )}
      {!isInherited && (
        <>
          {/* The value of a secret is not shown, so saving an untouched form must not erase it. */}
          <TextField label="Value" name="value" defaultValue={row?.[1].value} required={isSecret} />
          {isSecret && <input type="hidden" name="wasSecret" />}
          <Choice name="secret" defaultChecked={isSecret}>
            Secret: hide it here and in the output of runs
          </Choice>
        </>
      )}
    </>
  );
}
