import { Fragment, type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import { hideSecrets } from '../../base/hide-secrets.ts';
import { counted } from '../../base/units.ts';
import { causeText, type ClusterProblem, subjectText } from '../../model/problems/problem.ts';
import { problemStatus, type Service } from '../data/status.ts';
import { applicationPath, containerPath, servicePath } from '../paths.ts';
import { FixButton } from './fix-button.tsx';
import { Ago, Badge } from './marks.tsx';
import { sentence, withCode } from './notes.tsx';
import { Why } from './why.tsx';
import { pageFixOf } from '../data/page-fix.ts';
import { cardsOf } from '../data/problem-cards.ts';
import { useCan } from '../data/session.ts';
import { AskedPermits } from '../pages/application/asked-permits.tsx';
import { useGitSources } from '../pages/git/controls.tsx';
import { OutputButton } from '../pages/git/output.tsx';
import { inspectDeployment, listRevisions } from '../../api/projects.ts';
import { client } from '../data/client.ts';
import { useRead } from '../data/query.ts';
import { styledText } from '../data/styled-text.ts';

const shownMax = 6;

/** The page with more about a type of subject. */
const pages: Readonly<Record<string, string>> = {
  node: '/cluster',
  cluster: '/cluster',
  store: '/cluster',
  route: '/routes',
  certificate: '/routes',
  job: '/jobs',
  backup: '/backups',
  receiver: '/notifications',
  volume: '/volumes',
};

function pathOf({ subject: { type, name } }: ClusterProblem): string | undefined {
  if (type === 'container') return containerPath(name);
  if (type === 'application') return applicationPath(name);
  return type === 'repository' ? `${applicationPath(name)}/repository` : pages[type];
}

export function ProblemCards(props: {
  readonly problems: readonly ClusterProblem[];
  readonly services: readonly Service[];
}): ReactNode {
  const [isAll, setAll] = useState(false);
  const cards = cardsOf(props.problems, props.services);
  return (
    <>
      {cards
        .slice(0, isAll ? Infinity : shownMax)
        .map(
          ({ key, problems: [first, ...more], service }) =>
            first && <ProblemCard key={key} first={first} more={more} service={service} />,
        )}
      {!isAll && cards.length > shownMax && (
        <p>
          <button type="button" onClick={() => setAll(true)}>
            Show {counted(cards.length - shownMax, 'other problem')}
          </button>
        </p>
      )}
    </>
  );
}

/** `why` tells of a kill for memory, but not what to do about it. */
function isExplainedByWhy({ subject, kind }: ClusterProblem): boolean {
  return subject.type === 'service' && kind !== 'out-of-memory';
}

function ProblemCard(props: {
  readonly first: ClusterProblem;
  readonly more: readonly ClusterProblem[];
  readonly service: Service | undefined;
}): ReactNode {
  const { first, more, service } = props;
  const isCritical = more.some((one) => one.severity === 'critical');
  const status = problemStatus(isCritical ? { ...first, severity: 'critical' } : first);
  const isOfRelease = first.kind === 'release-failed';
  const otherTitles = new Map(isOfRelease ? more.map((one) => [one.title, problemStatus(one)]) : []);
  const title = service
    ? `${service.projectName} / ${service.serviceName}`
    : subjectText(first).replace(/^./, (letter) => letter.toUpperCase());
  const path = service ? servicePath(service) : pathOf(first);
  const pushed = isOfRelease || first.kind === 'git-run-failed' ? first.projectName : null;
  const actions = new Map(
    [first, ...more].flatMap((one) => one.actions ?? []).map((one) => [one.command, one]),
  );
  return (
    <article className={`card failing ${status.tone}`} aria-label={title.replace(' / ', ' ')}>
      <div className="card-head">
        <h3>{path === undefined ? title : <Link href={path}>{title}</Link>}</h3>
        <Badge status={status} />
        {Array.from(otherTitles, ([key, one]) => (
          <Badge key={key} status={one} />
        ))}
        {first.silencedUntilMs !== undefined && <Badge status={{ tone: 'idle', label: 'Silenced' }} />}
        <span className="muted">
          began <Ago timeMs={first.sinceMs} />
        </span>
        {service && (
          <div className="actions">
            <Link className="button" href={`${servicePath(service)}/logs`}>
              Logs
            </Link>
            <Link className="button" href={`${applicationPath(service.projectName)}/history`}>
              History and rollback
            </Link>
          </div>
        )}
      </div>
      {[first, ...more.filter((one) => !isOfRelease || one.causedBy !== first.id)].map(
        (one) =>
          (!isExplainedByWhy(one) || service === undefined) && (
            <p key={one.id}>
              {withCode(sentence(hideSecrets(causeText(one))))}
              <br />
              <span className="muted">
                {more.includes(one) && one.fix === first.fix && !isExplainedByWhy(first) ? (
                  'It has the same fix.'
                ) : (
                  <FixText problem={one} />
                )}
              </span>
            </p>
          ),
      )}
      {service && [first, ...more].some((one) => one.subject.type === 'service') ? (
        <Why service={service} isBrief />
      ) : (
        isOfRelease && pushed && <LastWords project={pushed} />
      )}
      {pushed && <AskedPermits project={pushed} />}
      {(actions.size > 0 || pushed) && (
        <div className="actions">
          {pushed && <FailedRunOutput project={pushed} />}
          {[...actions].map(([command, action]) => (
            <FixButton key={command} action={action} />
          ))}
        </div>
      )}
    </article>
  );
}

function FixText({ problem }: { readonly problem: ClusterProblem }): ReactNode {
  return (
    <>
      Fix:{' '}
      {pageFixOf(problem).map((part, index) =>
        typeof part === 'string' ? (
          <Fragment key={index}>{withCode(part)}</Fragment>
        ) : (
          <Link key={index} href={part.path}>
            {part.text}
          </Link>
        ),
      )}
    </>
  );
}

/** The last output of the containers that have made a deployment fail. */
function LastWords({ project }: { readonly project: string }): ReactNode {
  const canChange = useCan('change');
  const read = async (signal: AbortSignal): Promise<readonly string[]> => {
    const all = canChange ? await client.call(listRevisions, { project }, signal) : [];
    const revision = all.find((one) => one.result === 'failed')?.number;
    if (revision === undefined) return [];
    return (await client.call(inspectDeployment, { project, revision }, signal)).failedOutput ?? [];
  };
  const lines = useRead(`last words ${project}`, read, { kinds: ['revision'] }).data ?? [];
  return (
    lines.length > 0 && (
      <div className="why">
        <pre>{hideSecrets(lines.map((one) => styledText(one).text).join('\n'))}</pre>
      </div>
    )
  );
}

/** Nothing if the failed deployment was no push. */
function FailedRunOutput({ project }: { readonly project: string }): ReactNode {
  const run = useGitSources().data?.find((one) => one.project === project)?.lastRun;
  const canChange = useCan('change');
  if (!canChange || run?.state !== 'failed') return null;
  return (
    <OutputButton project={project} run={run.number} name={`Output of the failed push of ${project}`} />
  );
}
