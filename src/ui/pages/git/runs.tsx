import type { ReactNode } from 'react';
import * as api from '../../../api/git.ts';
import { type GitRun, isFinished } from '../../../model/git.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useQuery } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import { useStore } from '../../data/store.ts';
import { DialogButton, fieldOf } from '../../parts/dialog.tsx';
import { Field } from '../../parts/fields.tsx';
import { Ago } from '../../parts/marks.tsx';
import { Command, Note, ProblemNote, withCode } from '../../parts/notes.tsx';
import { Loaded } from '../../parts/page.tsx';
import { Table } from '../../parts/table.tsx';
import { AskedPermits } from '../application/asked-permits.tsx';
import { DeployAgain, GitFields, lastSaved, RunBadge, saveRepository } from './controls.tsx';
import { LinkedOutput, OutputButton } from './output.tsx';
import { listRevisions, type Revision } from '../../../api/projects.ts';

type Props = { readonly source: api.GitSource };

/** The tab Repository of an application. */
export function Runs({ source }: Props): ReactNode {
  const { project, url, branch, problem } = source;
  const canChange = useCan('change');
  const revisions = useQuery(listRevisions, { project }, { kinds: ['revision'] }).data ?? [];
  return (
    <>
      <div className="toolbar">
        <span className="muted grow breaks">
          {url} · {source.tags === undefined ? branch || 'default branch' : `tags ${source.tags}`}
        </span>
        {canChange && <Controls source={source} />}
      </div>
      {source.pausedMs !== undefined && (
        <Note tone="warn">
          Pushes are not deployed: the repository was paused <Ago timeMs={source.pausedMs} />. “Resume”
          deploys what was pushed meanwhile.
        </Note>
      )}
      {problem !== undefined && <ProblemNote problem={{ message: problem }} />}
      {source.statusProblem !== undefined && <Note tone="warn">{withCode(source.statusProblem)}</Note>}
      <AskedPermits project={project} />
      {canChange && <ServerSetup source={source} />}
      {canChange && <LinkedOutput project={project} />}
      <Loaded result={useQuery(api.listGitRuns, { project }, { kinds: ['record'] })}>
        {(runs) =>
          runs.length > 0 && (
            <Table
              label="Runs"
              rows={runs}
              keyOf={(one) => String(one.number)}
              columns={[
                { title: 'Run', cell: (one) => summaryOf(one, revisions) },
                { title: 'Status', cell: (one) => <RunBadge run={one} /> },
                { title: 'Started', kind: 'wide', cell: (one) => <Ago timeMs={one.createdMs} /> },
                canChange && {
                  title: 'Actions',
                  kind: 'actions',
                  cell: ({ number }) => (
                    <OutputButton project={project} run={number} name={`Output of run ${number}`} />
                  ),
                },
              ]}
            />
          )
        }
      </Loaded>
    </>
  );
}

/** Describes a run. It shows the number of the revision that the run has made, as the history does. */
function summaryOf(
  { number, commit, tag, subject, message }: GitRun,
  revisions: readonly Revision[],
): ReactNode {
  const made = revisions.find((one) => one.run === number && one.commit === commit);
  return (
    <>
      {made && `Revision ${made.number} · `}
      <span className="mono">{tag ?? commit?.slice(0, 7)}</span> {subject}
      {message !== undefined && <small>{withCode(message.split('\n', 1)[0] ?? '')}</small>}
    </>
  );
}

function Controls({ source }: Props): ReactNode {
  const { project, pausedMs, lastRun } = source;
  return (
    <>
      {lastRun !== null && !isFinished(lastRun) && (
        <DialogButton
          label="Cancel the run"
          title={`Cancel the run of ${project}?`}
          verb="Cancel the run"
          isDestructive
          onConfirm={() =>
            startChange(`Cancel the run of ${project}`, client.call(api.cancelGitRuns, { project }))
          }
        >
          <p>If the run is rolling out already, the application returns to its previous revision.</p>
        </DialogButton>
      )}
      {pausedMs === undefined ? (
        <button
          onClick={() => startChange(`Pause ${project}`, client.call(api.pauseGitSource, { project }))}
        >
          Pause
        </button>
      ) : (
        <button
          onClick={() => startChange(`Resume ${project}`, client.call(api.resumeGitSource, { project }))}
        >
          Resume
        </button>
      )}
      <DeployAgain project={project} />
      <DialogButton
        label="Deploy a tag"
        title="Deploy a tag or a commit"
        verb="Deploy"
        onConfirm={(form) =>
          startChange(
            `Queue a run of ${project}`,
            client.call(api.syncGitSource, { project, ref: fieldOf(form, 'ref').trim() }),
          )
        }
      >
        <Field
          label="Tag or commit"
          name="ref"
          placeholder="v1.4"
          about="It stays until the next push."
          required
        />
      </DialogButton>
      <DialogButton
        label="Settings"
        title={`Repository of ${project}`}
        verb="Save"
        onConfirm={(form) => startChange(`Change ${project}`, saveRepository(project, form, source))}
      >
        <GitFields present={source} />
      </DialogButton>
      <DialogButton
        label="Disconnect"
        title={`Disconnect ${project} from its repository?`}
        verb="Disconnect"
        isDestructive
        onConfirm={() =>
          startChange(`Disconnect ${project}`, client.call(api.removeGitSource, { project }))
        }
      >
        <p>
          This deletes its credentials, its runs, and its previews with their data. The application keeps
          running, and keeps its variables.
        </p>
      </DialogButton>
    </>
  );
}

/** What the user has to enter at the Git server. */
function ServerSetup({ source: { project, publicKey, lastRun } }: Props): ReactNode {
  const saved = useStore(lastSaved);
  return (
    <>
      {publicKey !== undefined && (lastRun === null || lastRun.state === 'failed') && (
        <Note tone="info">
          <p>Add this deploy key to the repository, with read access. Then press “Deploy again”.</p>
          <Command text={publicKey} />
        </Note>
      )}
      {saved?.project === project && saved.webhookSecret !== undefined && (
        <Note tone="info">
          <p>Add a webhook with this URL and secret to the repository. The secret is only shown once.</p>
          <Command text={saved.webhookUrl ?? ''} />
          <Command text={saved.webhookSecret} />
          <div className="actions">
            <button onClick={() => lastSaved.set(null)}>I have added it</button>
          </div>
        </Note>
      )}
    </>
  );
}
