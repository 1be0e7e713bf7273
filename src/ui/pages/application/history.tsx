import { structuredPatch } from 'diff';
import { Undo2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { type GitSource, listGitRuns, pauseGitSource } from '../../../api/git.ts';
import { listRevisions, inspectDeployment, type Revision, rollbackCode } from '../../../api/projects.ts';
import { hideSecrets } from '../../../base/hide-secrets.ts';
import { counted } from '../../../base/units.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import {
  type FailedPush,
  kindOfRevision,
  originTexts,
  updateFailedText,
  withFailedPushes,
} from '../../../model/revisions/deployment-record.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { type Freshness, useQuery, useRead } from '../../data/query.ts';
import { useCan } from '../../data/session.ts';
import { DialogButton } from '../../parts/dialog.tsx';
import { Choice } from '../../parts/fields.tsx';
import { Ago, Badge } from '../../parts/marks.tsx';
import { Loaded, useParameter } from '../../parts/page.tsx';
import { revisionText } from './revision-text.ts';
import { styledText } from '../../data/styled-text.ts';
import { Note, sentence } from '../../parts/notes.tsx';
import { OutputButton } from '../git/output.tsx';
import { resultBadges, revisionTitle } from './revision-title.ts';
import { withLocalDates } from '../../data/format.ts';
import { isAppError } from '../../../base/app-error.ts';

const freshness: Freshness = { kinds: ['revision', 'task', 'record'] };

type Origin = { readonly source: GitSource | undefined };

export function History({ project, source }: { readonly project: string } & Origin): ReactNode {
  const [opened, setOpened] = useParameter('revision');
  const canChange = useCan('change');
  const readRuns = async (signal: AbortSignal) =>
    client
      .call(listGitRuns, { project }, signal)
      .catch((error: unknown) =>
        isAppError(error, 'DAEMON_GIT_NOT_FOUND') ? [] : Promise.reject(error),
      );
  const runs = useRead(`pushes ${project} ${source?.url}`, readRuns, { kinds: ['record'] }).data ?? [];
  return (
    <Loaded result={useQuery(listRevisions, { project }, { kinds: ['revision', 'service'] })}>
      {(revisions) =>
        withFailedPushes(revisions, runs).map((revision) => {
          if (revision.number === null)
            return <PushCard key={`run ${revision.run}`} project={project} push={revision} />;
          const index = revisions.indexOf(revision);
          const { number, isPresent, result = 'succeeded' } = revision;
          const changes = revision.changes.filter((one) => one !== updateFailedText);
          const oldest = number === 1 ? 'First deployment' : 'Oldest revision that is kept';
          const run = runs.find((one) => one.number === revision.run && one.commit === revision.commit);
          const reason = result === 'failed' ? (run?.message?.split('\n', 1) ?? []) : [];
          const kind = kindOfRevision(revision);
          const isOpen = opened === String(number);
          const present = revisions.find((one) => one.isPresent) ?? revisions[0];
          return (
            <article key={number} className="card revision" aria-label={`Revision ${number}`}>
              <div className="card-head">
                <h2>{revisionTitle(revision)}</h2>
                {kind !== undefined && <span className="tag">{kind}</span>}
                {isPresent && <span className="tag">Current</span>}
                {revision.trialEndsMs !== undefined && <span className="tag">On trial</span>}
                {result !== 'succeeded' && <Badge status={resultBadges[result]} />}
                <div className="actions">
                  <button aria-expanded={isOpen} onClick={() => setOpened(isOpen ? '' : String(number))}>
                    Differences
                  </button>
                  {canChange && (
                    <DialogButton
                      label="Output"
                      name={`Output of revision ${number}`}
                      title={`Deployment of revision ${number}`}
                    >
                      <Log project={project} revision={number} />
                    </DialogButton>
                  )}
                  {canChange && !isPresent && (
                    <RollBack
                      project={project}
                      source={source}
                      from={present}
                      to={revision}
                      hasSameSettings={revisions
                        .slice(0, index)
                        .every((one) => !one.newSettings?.length)}
                    />
                  )}
                </div>
              </div>
              <Byline of={revision} />
              {reason.map((one) => (
                <p key={one}>{sentence(hideSecrets(one))}</p>
              ))}
              {changes.length > 0 ? (
                <Changes changes={changes} isFolded={revision.run !== undefined} />
              ) : (
                <p className="muted">
                  {index === revisions.length - 1 ? oldest : 'No container changed'}
                </p>
              )}
              {isOpen && <Differences project={project} from={revisions[index + 1]} to={revision} />}
            </article>
          );
        })
      }
    </Loaded>
  );
}

function PushCard({
  project,
  push,
}: {
  readonly project: string;
  readonly push: FailedPush;
}): ReactNode {
  const canChange = useCan('change');
  return (
    <article className="card revision" aria-label={`Run ${push.run}`}>
      <div className="card-head">
        <h2>{push.subject ?? 'Deployment'}</h2>
        <Badge status={resultBadges.failed} />
        <div className="actions">
          {canChange && (
            <OutputButton
              project={project}
              run={push.run}
              name={`Output of the failed push ${push.run}`}
            />
          )}
        </div>
      </div>
      <Byline of={push} />
      <p>{sentence(hideSecrets(push.reason))}</p>
    </article>
  );
}

/** What the title leaves out: the number, the commit, the time, and who has deployed it. */
function Byline({ of }: { readonly of: Revision | FailedPush }): ReactNode {
  const { number, subject, commit, author, deployedMs } = of;
  const origins = originTexts({ ...of, subject: undefined });
  return (
    <small>
      {number !== null && subject && `Revision ${number} · `}
      {commit !== undefined && (
        <>
          <span className="mono">{commit.slice(0, 7)}</span>
          {author && ` by ${author}`} ·{' '}
        </>
      )}
      <Ago timeMs={deployedMs} />
      {withLocalDates(origins.map((one) => ` · ${one}`).join(''))}
    </small>
  );
}

/** The subject of a commit says more than the IDs of its images. */
function Changes(props: { readonly changes: readonly string[]; readonly isFolded: boolean }): ReactNode {
  const list = (
    <ul className="why">
      {props.changes.map((change) => (
        <li key={change}>{hideSecrets(change)}</li>
      ))}
    </ul>
  );
  if (!props.isFolded) return list;
  return (
    <details className="muted">
      <summary>{counted(props.changes.length, 'change')}</summary>
      {list}
    </details>
  );
}

function Log(input: { readonly project: string; readonly revision: number }): ReactNode {
  return (
    <Loaded result={useQuery(inspectDeployment, input, freshness)}>
      {({ log }) => (
        <pre className="card listing output" tabIndex={0}>
          <span>
            {log.map((one) => styledText(one).text).join('\n') || 'This deployment has no log.'}
          </span>
        </pre>
      )}
    </Loaded>
  );
}

/** What the rollback would warn of, or why it would be refused, while it can still be cancelled. */
function Risks({ project, to }: Omit<Pair, 'from'>): ReactNode {
  const read = async (signal: AbortSignal): Promise<string[]> => {
    const body = { revision: to.number, dryRun: true };
    const warnings: string[] = [];
    for await (const one of client.events(rollbackCode, { project, body }, signal))
      if (one.kind === 'warning') warnings.push(one.message);
    return warnings;
  };
  return (
    <Loaded result={useRead(`risks ${project} ${to.number}`, read, { kinds: ['revision'] })}>
      {(warnings) =>
        warnings.map((text) => (
          <Note key={text} tone="warn">
            {sentence(text)}
          </Note>
        ))
      }
    </Loaded>
  );
}

type Pair = { readonly project: string; readonly from: Revision | undefined; readonly to: Revision };

/** `hasSameSettings`: the revisions only differ in their code, so the rollback undoes all their differences. */
function RollBack({
  project,
  source,
  from,
  to,
  hasSameSettings,
}: Pair & Origin & { readonly hasSameSettings: boolean }): ReactNode {
  async function* rollBack(isToPause: boolean): AsyncGenerator<ChangeEvent> {
    if (isToPause) await client.call(pauseGitSource, { project });
    yield* client.events(rollbackCode, { project, body: { revision: to.number } });
  }
  const run = (form: FormData): void =>
    void startChange(`Roll back ${project}`, rollBack(form.has('pause')));
  return (
    <DialogButton
      label={
        <>
          <Undo2 /> {to.result === 'failed' ? 'Deploy again' : 'Roll back'}
        </>
      }
      title={`Roll back ${project} to revision ${to.number}?`}
      verb="Roll back"
      onConfirm={run}
    >
      <Risks project={project} to={to} />
      {to.subject !== undefined && to.commit !== from?.commit && (
        <p>This returns to the commit “{to.subject}”.</p>
      )}
      <p>
        The code goes back, and services that it lacks are removed. The stored variables, the domains and
        the databases stay as they are, and so does the data.{' '}
        {source === undefined ? (
          <>Files on disk stay as they are: correct them before the next deployment.</>
        ) : (
          'The rollback stays until the next push is deployed.'
        )}
      </p>
      {source !== undefined && source.pausedMs === undefined && (
        <Choice name="pause">
          Also pause the repository, so that no push is deployed until you resume it
        </Choice>
      )}
      {hasSameSettings && <Differences project={project} from={from} to={to} />}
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
