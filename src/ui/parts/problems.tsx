import { type ReactNode, useState } from 'react';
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

/** A card for each problem. All problems of one service share a card. */
export function ProblemCards(props: {
  readonly problems: readonly ClusterProblem[];
  readonly services: readonly Service[];
}): ReactNode {
  const [isAll, setAll] = useState(false);
  const serviceOf = ({ projectName, serviceName }: ClusterProblem): Service | undefined =>
    props.services.find((one) => one.projectName === projectName && one.serviceName === serviceName);
  const cards = [...Map.groupBy(props.problems, (one) => serviceOf(one)?.id ?? one.id)];
  return (
    <>
      {cards
        .slice(0, isAll ? Infinity : shownMax)
        .map(
          ([key, [first, ...more]]) =>
            first && <ProblemCard key={key} first={first} more={more} service={serviceOf(first)} />,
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
  const status = problemStatus(first);
  const title = service
    ? `${service.projectName} / ${service.serviceName}`
    : subjectText(first).replace(/^./, (letter) => letter.toUpperCase());
  const path = service ? servicePath(service) : pathOf(first);
  const actions = new Map(
    [first, ...more].flatMap((one) => one.actions ?? []).map((one) => [one.command, one]),
  );
  return (
    <article className={`card failing ${status.tone}`} aria-label={title.replace(' / ', ' ')}>
      <div className="card-head">
        <h3>{path === undefined ? title : <Link href={path}>{title}</Link>}</h3>
        <Badge status={status} />
        {first.silencedUntilMs !== undefined && <Badge status={{ tone: 'idle', label: 'Silenced' }} />}
        <span className="muted">
          began <Ago timeMs={first.sinceMs} />
        </span>
        {first.subject.type === 'application' && (
          <div className="actions">
            <Link className="button" href={`${path}/logs?of=replaced`}>
              Logs of replaced containers
            </Link>
          </div>
        )}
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
      {[first, ...more].map(
        (one) =>
          (!isExplainedByWhy(one) || service === undefined) && (
            <p key={one.id}>
              {withCode(sentence(hideSecrets(causeText(one))))}
              <br />
              <span className="muted">
                {more.includes(one) && one.fix === first.fix && !isExplainedByWhy(first) ? (
                  'It has the same fix.'
                ) : (
                  <>Fix: {withCode(one.fix)}</>
                )}
              </span>
            </p>
          ),
      )}
      {service && [first, ...more].some((one) => one.subject.type === 'service') && (
        <Why service={service} isBrief />
      )}
      {actions.size > 0 && (
        <div className="actions">
          {[...actions].map(([command, action]) => (
            <FixButton key={command} action={action} />
          ))}
        </div>
      )}
    </article>
  );
}
