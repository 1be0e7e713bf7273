import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { listRevisions, type Revision } from '../../api/projects.ts';
import { listBackupSchedules, type ListedBackupSchedule } from '../../api/schedules.ts';
import { isAppError } from '../../base/app-error.ts';
import { isOpen, lastResult } from '../../model/schedules/schedules.ts';
import { client } from '../data/client.ts';
import { useQuery, useRead } from '../data/query.ts';
import type { Application, Status } from '../data/status.ts';
import { Ago, Badge } from '../parts/marks.tsx';
import { Loaded } from '../parts/page.tsx';
import { applicationPath } from '../paths.ts';
import { resultBadges, revisionTitle } from './application/revision-title.ts';

const rowsMax = 6;

/** The last deployments of the applications that have changed last. */
export function RecentDeployments(props: { readonly applications: readonly Application[] }): ReactNode {
  const changedMs = ({ services }: Application): number =>
    Math.max(0, ...services.map((one) => one.updatedMs));
  const names = props.applications
    .toSorted((a, b) => changedMs(b) - changedMs(a))
    .slice(0, 2 * rowsMax)
    .map((one) => one.name)
    .sort();
  const read = async (signal: AbortSignal) => {
    const all = await Promise.all(names.map((project) => revisionsOf(project, signal)));
    return all
      .flat()
      .sort((a, b) => b.deployedMs - a.deployedMs)
      .slice(0, rowsMax);
  };
  return (
    <Loaded result={useRead(`deployments ${names.join()}`, read, { kinds: ['revision'] })}>
      {(revisions) => (
        <ul className="card rows">
          {revisions.length === 0 && <li className="muted">Nothing has been deployed yet.</li>}
          {revisions.map((one) => (
            <Row
              key={`${one.project} ${one.number}`}
              timeMs={one.deployedMs}
              status={resultBadges[one.result ?? 'succeeded']}
            >
              <Link
                href={`${applicationPath(one.project)}/history`}
                aria-label={`History of ${one.project}`}
              >
                {one.project}
              </Link>{' '}
              · {revisionTitle(one)}
            </Row>
          ))}
        </ul>
      )}
    </Loaded>
  );
}

async function revisionsOf(
  project: string,
  signal: AbortSignal,
): Promise<(Revision & { readonly project: string })[]> {
  try {
    return (await client.call(listRevisions, { project }, signal)).map((one) => ({ ...one, project }));
  } catch (error) {
    // It is being removed.
    if (isAppError(error, 'CLUSTER_PROJECT_NOT_FOUND')) return [];
    throw error;
  }
}

/** The last result of each schedule, failures first. */
export function RecentBackups(): ReactNode {
  return (
    <Loaded result={useQuery(listBackupSchedules, {}, { kinds: ['record'] })}>
      {(schedules) => {
        const rows = schedules
          .map((one) => ({ schedule: one, ...backupState(one) }))
          .sort((a, b) => Number(b.status.tone === 'bad') - Number(a.status.tone === 'bad'));
        return (
          <ul className="card rows">
            {rows.length === 0 && (
              <li className="muted">
                <span>
                  No backups are scheduled. <Link href="/backups">Schedule a backup</Link>
                </span>
              </li>
            )}
            {rows.slice(0, rowsMax).map(({ schedule: { name, source, plan }, status, timeMs }) => (
              <Row key={name} status={status} timeMs={timeMs}>
                <Link href="/backups">
                  Backup of {plan?.source.kind === 'application' ? plan.source.name : `the ${source}`}
                </Link>
              </Row>
            ))}
            {rows.length > rowsMax && (
              <li>
                <Link href="/backups">{rows.length - rowsMax} more</Link>
              </li>
            )}
          </ul>
        );
      }}
    </Loaded>
  );
}

function backupState({ runs, pausedMs, provedMs = 0 }: ListedBackupSchedule): {
  readonly status: Status;
  readonly timeMs: number;
} {
  const last = runs.find(isOpen) ?? lastResult(runs);
  if (pausedMs !== undefined) return { status: { tone: 'warn', label: 'Paused' }, timeMs: pausedMs };
  if (last === undefined) return { status: { tone: 'idle', label: 'Not made yet' }, timeMs: 0 };
  const timeMs = last.endedMs ?? last.timeMs;
  if (isOpen(last)) return { status: { tone: 'busy', label: 'Running' }, timeMs };
  if (last.state === 'failed') return { status: { tone: 'bad', label: 'Failed' }, timeMs };
  const isProved = provedMs >= (last.startedMs ?? last.timeMs);
  return { status: { tone: 'good', label: isProved ? 'Restore proved' : 'Saved' }, timeMs };
}

function Row(props: {
  readonly status: Status;
  readonly timeMs: number;
  readonly children: ReactNode;
}): ReactNode {
  return (
    <li>
      <span className="grow">
        {props.children}
        {props.timeMs > 0 && (
          <small>
            <Ago timeMs={props.timeMs} />
          </small>
        )}
      </span>
      <Badge status={props.status} />
    </li>
  );
}
