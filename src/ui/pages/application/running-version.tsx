import { Rocket } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { type GitSource, syncGitSource } from '../../../api/git.ts';
import { listRevisions } from '../../../api/projects.ts';
import { isFinished, stateText } from '../../../model/git.ts';
import { startChange } from '../../data/changes.ts';
import { client } from '../../data/client.ts';
import { useQuery } from '../../data/query.ts';
import { Ago, Badge } from '../../parts/marks.tsx';
import { applicationPath } from '../../paths.ts';
import { resultBadges, revisionTitle } from './revision-title.ts';

type Props = { readonly project: string; readonly source: GitSource | undefined };

/** A run takes the newest commit, and so would undo a rollback. */
export function isHeldBack({ pausedMs, lastRun }: GitSource): boolean {
  return pausedMs !== undefined || (lastRun !== null && stateText(lastRun) === 'rolled-back');
}

/** The commit or the revision that runs, with a button that deploys. */
export function RunningVersion({
  canDeploy,
  ...props
}: Props & { readonly canDeploy: boolean }): ReactNode {
  const { project, source } = props;
  const revisions = useQuery(listRevisions, { project }, { kinds: ['revision', 'service'] }).data ?? [];
  const present = revisions.find((one) => one.isPresent);
  const isBusy = source?.lastRun != null && !isFinished(source.lastRun);
  return (
    <div className="card padded version">
      <div className="spread">
        {present === undefined ? (
          <p className="muted">No revision describes what runs.</p>
        ) : (
          <p>
            <Link href={`${applicationPath(project)}/history`}>{revisionTitle(present)}</Link>{' '}
            {(isBusy || present.result === 'running') && <Badge status={resultBadges.running} />}
            <small>
              {present.commit !== undefined && (
                <>
                  <span className="mono">{present.commit.slice(0, 7)}</span>
                  {present.author && ` by ${present.author}`} ·{' '}
                </>
              )}
              deployed <Ago timeMs={present.deployedMs} />
            </small>
          </p>
        )}
        {canDeploy && <DeployButton {...props} />}
      </div>
    </div>
  );
}

function DeployButton({ project, source }: Props): ReactNode {
  const [, navigate] = useLocation();
  if (source === undefined || isHeldBack(source))
    return (
      <Link className="button primary" href={`${applicationPath(project)}/edit`}>
        <Rocket /> Edit and deploy
      </Link>
    );
  const deploy = (): void => {
    startChange(`Queue a run of ${project}`, client.call(syncGitSource, { project }));
    navigate(`${applicationPath(project)}/repository`);
  };
  return (
    <button className="primary" title="Deploy the newest commit" onClick={deploy}>
      <Rocket /> Deploy
    </button>
  );
}
