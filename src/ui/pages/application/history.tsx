import { structuredPatch } from 'diff';
import { Undo2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { type GitSource, pauseGitSource } from '../../../api/git.ts';
import { listRevisions, type Revision, rollbackProject } from '../../../api/projects.ts';
import { hideSecrets } from '../../../base/hide-secrets.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { originTexts, updateFailedText } from '../../../model/revisions/deployment-record.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useQuery, useRead } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import { DialogButton } from '../../parts/dialog.tsx';
import { Choice } from '../../parts/fields.tsx';
import { Ago, Badge } from '../../parts/marks.tsx';
import { Loaded, useParameter } from '../../parts/page.tsx';
import { revisionText } from './revision-text.ts';

const badges = {
  running: { tone: 'busy', label: 'Deploying' },
  failed: { tone: 'bad', label: 'Update failed' },
  interrupted: { tone: 'idle', label: 'Interrupted' },
} as const;

type Origin = { readonly source: GitSource | undefined };

export function History({ project, source }: { readonly project: string } & Origin): ReactNode {
  const [opened, setOpened] = useParameter('revision');
  const canChange = useCan('change');
  return (
    <Loaded result={useQuery(listRevisions, { project }, { kinds: ['revision', 'service'] })}>
      {(revisions) =>
        revisions.map((revision, index) => {
          const { number, deployedMs, isPresent, result = 'succeeded' } = revision;
          const changes = revision.changes.filter((one) => one !== updateFailedText);
          const oldest = number === 1 ? 'First deployment' : 'Oldest revision that is kept';
          const isOpen = opened === String(number);
          const present = revisions.find((one) => one.isPresent) ?? revisions[0];
          return (
            <article key={number} className="card revision" aria-label={`Revision ${number}`}>
              <div className="card-head">
                <h2>Revision {number}</h2>
                {revision.commit !== undefined && (
                  <span className="mono">{revision.commit.slice(0, 7)}</span>
                )}
                {isPresent && <span className="tag">Current</span>}
                {result !== 'succeeded' && <Badge status={badges[result]} />}
                <span className="muted">
                  <Ago timeMs={deployedMs} />
                </span>
                <div className="actions">
                  <button aria-expanded={isOpen} onClick={() => setOpened(isOpen ? '' : String(number))}>
                    Differences
                  </button>
                  {canChange && !isPresent && (
                    <RollBack project={project} source={source} from={present} to={revision} />
                  )}
                </div>
              </div>
              <ul className="why">
                {changes.length === 0 && (
                  <li>{index === revisions.length - 1 ? oldest : 'No container changed'}</li>
                )}
                {[...changes, ...originTexts(revision)].map((change) => (
                  <li key={change}>{hideSecrets(change)}</li>
                ))}
              </ul>
              {isOpen && <Differences project={project} from={revisions[index + 1]} to={revision} />}
            </article>
          );
        })
      }
    </Loaded>
  );
}

type Pair = { readonly project: string; readonly from: Revision | undefined; readonly to: Revision };

function RollBack({ project, source, from, to }: Pair & Origin): ReactNode {
  async function* rollBack(isToPause: boolean): AsyncGenerator<ChangeEvent> {
    if (isToPause) await client.call(pauseGitSource, { project });
    yield* client.events(rollbackProject, { project, body: { revision: to.number } });
  }
  const run = (form: FormData): void =>
    void startChange(`Roll back ${project}`, rollBack(form.has('pause')));
  return (
    <DialogButton
      label={
        <>
          <Undo2 /> Roll back
        </>
      }
      title={`Roll back ${project} to revision ${to.number}?`}
      verb="Roll back"
      onConfirm={run}
    >
      <p>
        Changed services get new containers, and services that this revision lacks are removed. Volumes
        keep their present data.{' '}
        {source === undefined ? (
          <>
            Files on disk stay as they are: correct them before the next <code>compose up</code>.
          </>
        ) : (
          'The rollback stays until the next push is deployed.'
        )}
      </p>
      {source !== undefined && source.pausedMs === undefined && (
        <Choice name="pause">
          Also pause the repository, so that no push is deployed until you resume it
        </Choice>
      )}
      <Differences project={project} from={from} to={to} />
    </DialogButton>
  );
}

function Differences({ project, from, to }: Pair): ReactNode {
  const read = async (signal: AbortSignal) => {
    const [before = '', after = ''] = await Promise.all(
      [from, to].map(
        async (one) => one && revisionText(project, one.number, { isHidden: true, signal }),
      ),
    );
    return structuredPatch('', '', before, after, '', '', { context: 4 }).hunks;
  };
  const kinds: Readonly<Record<string, string>> = { '+': 'added', '-': 'removed' };
  return (
    <Loaded
      result={useRead(`differences ${project} ${from?.deployedMs} ${to.deployedMs}`, read, {
        kinds: ['revision'],
      })}
    >
      {(hunks) =>
        hunks.length === 0 ? (
          <p className="muted">
            The definitions read the same. Images, files or hidden values may differ.
          </p>
        ) : (
          <div className="diff" tabIndex={0} role="group" aria-label="Differences">
            {hunks.map(({ lines }, index) => (
              <pre key={index}>
                {lines.map((line, at) => (
                  <span key={at} className={kinds[line.charAt(0)]}>
                    {line}
                  </span>
                ))}
              </pre>
            ))}
          </div>
        )
      }
    </Loaded>
  );
}
