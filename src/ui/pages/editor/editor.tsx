import { Download, FilePlus } from 'lucide-react';
import { type ReactNode, useEffect, useLayoutEffect, useState } from 'react';
import { Link } from 'wouter';
import type { RegistryLogin } from '../../../api/image-transfers.ts';
import { readSource } from '../../../api/sources.ts';
import { client } from '../../data/client.ts';
import { pageHintOf } from '../../data/hints.ts';
import { problemOf } from '../../data/problem.ts';
import type { Result } from '../../data/query.ts';
import { DialogButton, fieldOf } from '../../parts/dialog.tsx';
import { Field } from '../../parts/fields.tsx';
import { download } from '../../parts/download.ts';
import { LoginFields, loginsOf } from '../../parts/login-fields.tsx';
import { Note, ProblemNote, withCode } from '../../parts/notes.tsx';
import { Loaded } from '../../parts/page.tsx';
import { Progress } from '../../parts/progress.tsx';
import { applicationPath } from '../../paths.ts';
import { Code, type Finding } from './code.tsx';
import { type Draft, keepDraft, openDraft } from './draft.ts';
import { PlanView } from './plan.tsx';
import { type Deployment, newestRevision, useDeployment } from './use-deployment.ts';

const none: readonly Finding[] = [];

export function Editor({ project }: { readonly project: string }): ReactNode {
  const [result, setResult] = useState<Result<Draft>>({ data: undefined, problem: null });
  const [count, setCount] = useState(0);
  useEffect(() => {
    openDraft(project).then(
      (data) => setResult({ data, problem: null }),
      (error: unknown) => setResult({ data: undefined, problem: problemOf(error) }),
    );
  }, [project, count]);
  /** Replaces the text. null: with the source of the application. */
  const reopen = (draft: Draft | null): void => {
    keepDraft(project, draft);
    setResult({ data: undefined, problem: null });
    setCount(count + 1);
  };
  return (
    <Loaded result={result}>
      {(first) => <Workbench project={project} first={first} reopen={reopen} />}
    </Loaded>
  );
}

type Props = {
  readonly project: string;
  readonly first: Draft;
  readonly reopen: (draft: Draft | null) => void;
};

function Workbench({ project, first, reopen }: Props): ReactNode {
  const [draft, setDraft] = useState(first);
  const [path, setPath] = useState(first.files[0]?.path ?? '');
  const [target, setTarget] = useState<Finding | null>(null);
  // NOTE: not in the draft, which the browser stores.
  const [logins, setLogins] = useState<readonly RegistryLogin[]>([]);
  const deployment = useDeployment(project, draft, logins);
  // NOTE: before the page is painted, so that a reload never opens an older draft than the user has seen.
  useLayoutEffect(() => keepDraft(project, draft), [project, draft]);
  const all = [...draft.files, ...(draft.otherFiles ?? [])];
  const file = all.find((one) => one.path === path);
  const composeFile = draft.files.find((one) => one === file);
  if (file === undefined) return null;
  const withText = (text: string): Draft => ({
    ...draft,
    isEdited: true,
    files: draft.files.map((one) => (one === file ? { ...one, text } : one)),
    otherFiles: draft.otherFiles?.map((one) => (one === file ? { ...one, text, isChanged: true } : one)),
  });
  const addFile = (name: string): void => {
    const added = { path: `${draft.workingDir}/${name}`, text: '', isChanged: true };
    if (!all.some((one) => one.path === added.path))
      setDraft({ ...draft, isEdited: true, otherFiles: [...(draft.otherFiles ?? []), added] });
    setPath(added.path);
  };
  const show = (finding: Finding): void => {
    if (all.some((one) => one.path === finding.file)) setPath(finding.file ?? '');
    setTarget({ ...finding });
  };
  const { diskText = null, storedText = null } = composeFile ?? {};
  return (
    <div className="workbench">
      <div>
        <RevisionNotes draft={draft} />
        {draft.origin === 'generated' && (
          <Note tone="info">
            Its compose files are not on this node, so this text was made from what is deployed.
          </Note>
        )}
        {storedText === null && file.text === diskText && draft.revision > 1 && (
          <Note tone="info">
            This is the file on disk, which a rollback does not change. The plan compares it with what
            runs.
          </Note>
        )}
        {storedText !== null &&
          diskText !== null &&
          storedText !== diskText &&
          file.text !== diskText && (
            <Note tone="info">
              <div className="spread">
                <p>What runs differs from the file on disk.</p>
                {!draft.isEdited && (
                  <button onClick={() => reopen(withText(diskText))}>Load the file</button>
                )}
              </div>
            </Note>
          )}
        <div className="card file">
          <div className="card-head">
            {all.map((one) => (
              <button
                key={one.path}
                className="quiet mono"
                title={one.path}
                aria-pressed={one === file}
                onClick={() => setPath(one.path)}
              >
                {nameOf(one.path)}
              </button>
            ))}
            <div className="actions">
              {draft.workingDir !== undefined && <AddFile onAdd={addFile} />}
              <AddLogin onAdd={(added) => setLogins([...logins, ...added])} />
              {draft.isEdited && (
                <DialogButton
                  className="quiet"
                  label="Discard edits"
                  title="Discard your edits?"
                  verb="Discard"
                  isDestructive
                  onConfirm={() => reopen(null)}
                >
                  <p>The text that you have typed and not deployed is lost.</p>
                </DialogButton>
              )}
              <button
                className="quiet"
                aria-label="Download"
                title="Download"
                onClick={() => download(nameOf(path), [file.text])}
              >
                <Download />
              </button>
            </div>
          </div>
          <Code
            path={path}
            text={file.text}
            isCompose={composeFile !== undefined}
            findings={deployment.findings ?? none}
            target={target}
            onChange={(text) => setDraft(withText(text))}
          />
        </div>
        <small className="muted">Tab indents. Escape, then Tab leaves the editor.</small>
      </div>
      <div>
        {logins.length > 0 && (
          <Note tone="info">
            This deployment logs in to {[...new Set(logins.map((one) => one.registry))].join(', ')}.
          </Note>
        )}
        <Findings findings={deployment.findings} onShow={show} />
        <Steps
          project={project}
          draft={draft}
          deployment={deployment}
          change={(part) => setDraft((last) => ({ ...last, ...part(last) }))}
        />
      </div>
    </div>
  );
}

function AddFile({ onAdd }: { readonly onAdd: (name: string) => void }): ReactNode {
  return (
    <DialogButton
      className="quiet"
      label={<FilePlus />}
      name="Add a file"
      title="Add a file"
      verb="Add"
      onConfirm={(form) => onAdd(fieldOf(form, 'path').trim().replace(/^\.\//, ''))}
    >
      <Field
        label="Path"
        name="path"
        placeholder="app.env"
        pattern="(?!(.*/)?\.\.(/|$))[^\/].*[^\/]"
        about={
          'Relative to the compose file. The file is kept if the compose file uses it, ' +
          'for example as an env_file, a config or a secret.'
        }
        required
      />
    </DialogButton>
  );
}

function AddLogin({ onAdd }: { readonly onAdd: (logins: readonly RegistryLogin[]) => void }): ReactNode {
  return (
    <DialogButton
      className="quiet"
      label="Registry login"
      title="Log in to a registry"
      verb="Use this login"
      onConfirm={(form) => onAdd(loginsOf(form))}
    >
      <p>When you deploy, the services keep this login for later versions of their images.</p>
      <LoginFields isRequired />
    </DialogButton>
  );
}

function RevisionNotes({
  draft: { repository, origin, lacks = [] },
}: {
  readonly draft: Draft;
}): ReactNode {
  return (
    <>
      {repository !== undefined && (
        <Note tone="info">
          This application comes from {repository}. The next push replaces your edit.
        </Note>
      )}
      {lacks.length > 0 && origin !== 'generated' && (
        <Note tone="warn">
          <p>
            {withCode(`The revision lacks ${lacks.join(', and ')}. The plan shows what that changes.`)}
          </p>
        </Note>
      )}
    </>
  );
}

function Findings(props: {
  readonly findings: readonly Finding[] | null;
  readonly onShow: (one: Finding) => void;
}): ReactNode {
  if (props.findings === null) return <Note tone="info">Checking…</Note>;
  if (props.findings.length === 0) return <Note tone="good">No mistakes found.</Note>;
  return props.findings.slice(0, 20).map((finding, index) => (
    <Note key={index} tone={finding.severity === 'error' ? 'bad' : 'warn'}>
      <p>
        {finding.line > 0 && (
          <button className="link" onClick={() => props.onShow(finding)}>
            {nameOf(finding.file ?? '')}:{finding.line}
          </button>
        )}{' '}
        {withCode(finding.message)}
        {finding.hint !== undefined && <small>{withCode(pageHintOf(finding) ?? '')}</small>}
      </p>
    </Note>
  ));
}

type StepsProps = {
  readonly project: string;
  readonly draft: Draft;
  readonly deployment: Deployment;
  readonly change: (part: (last: Draft) => Partial<Draft>) => void;
};

function Steps({ project, draft, deployment, change }: StepsProps): ReactNode {
  const { step, findings } = deployment;
  const [isSaved, setSaved] = useState(false);
  const onDisk = draft.files.filter((one) => one.diskText !== null && one.diskText !== one.text);
  const goOnWith = async (result: Partial<Draft>): Promise<void> => {
    setSaved(false);
    // Only a file that has the text which was sent counts as read: other changes on disk still stop the next save.
    const read = isSaved ? await client.call(readSource, { project }).catch(() => null) : null;
    const isWritten = (path: string): boolean =>
      read?.files.find((one) => one.path === path)?.diskText ===
      draft.files.find((one) => one.path === path)?.text;
    change((last) => ({
      ...result,
      ...((last.files !== draft.files || last.otherFiles !== draft.otherFiles) && { isEdited: true }),
      files: last.files.map((one, index) =>
        isWritten(one.path)
          ? { ...one, storedText: null, diskText: draft.files[index]?.text ?? null }
          : one,
      ),
    }));
  };
  const planOnNewest = async (): Promise<void> => {
    const revision = await newestRevision(project).catch(() => draft.revision);
    change(() => ({ revision }));
    await deployment.plan({ ...draft, revision });
  };
  if (step.kind === 'planned')
    return (
      <div className="card padded" role="group" aria-label="Plan">
        <h2>Plan</h2>
        <PlanView plan={step.plan} />
        {onDisk.length > 0 && (
          <label className="choice">
            <input
              type="checkbox"
              checked={isSaved}
              onChange={(event) => setSaved(event.target.checked)}
            />
            <span>
              Also overwrite {onDisk.map((one) => one.path).join(', ')} on {draft.hostname}
              <small>
                Otherwise the file stays as it is, and its next <code>compose up</code> undoes this
                change.
              </small>
            </span>
          </label>
        )}
        <button
          className="primary"
          autoFocus
          onClick={() => void deployment.deploy({ isSaved, goOnWith })}
        >
          Deploy
        </button>
      </div>
    );
  const isBusy =
    step.kind === 'planning' || (step.kind === 'deploying' && step.change.state === 'running');
  return (
    <>
      {step.kind === 'deploying' && <Progress change={step.change} />}
      {step.kind === 'refused' && (
        <ProblemNote problem={step.problem}>
          {step.problem.code === 'CLUSTER_REVISION_CHANGED' && (
            <>
              <Link className="button" href={`${applicationPath(project)}/history`}>
                See the history
              </Link>
              <button onClick={() => void planOnNewest()}>Plan to replace it</button>
            </>
          )}
        </ProblemNote>
      )}
      {step.kind === 'deploying' && step.change.state === 'done' ? (
        <Link className="button primary" href={applicationPath(project)}>
          See the application
        </Link>
      ) : (
        <button
          className="primary"
          disabled={
            isBusy || findings?.some((one) => one.severity === 'error' && one.code.startsWith('SPEC_'))
          }
          onClick={() => void deployment.plan(draft)}
        >
          {step.kind === 'planning' ? 'Planning…' : 'Review the plan'}
        </button>
      )}
    </>
  );
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
