import type { Revision } from '../../../api/projects.ts';
import { firstOf } from '../../../base/units.ts';
import { type DeploymentResult, kindOfRevision } from '../../../model/revisions/deployment-record.ts';
import type { Status } from '../../data/status.ts';

export const resultBadges: Readonly<Record<DeploymentResult, Status>> = {
  running: { tone: 'busy', label: 'Deploying' },
  succeeded: { tone: 'good', label: 'Deployed' },
  failed: { tone: 'bad', label: 'Failed' },
  interrupted: { tone: 'idle', label: 'Interrupted' },
};

/** The subject of its commit, if it has one. A revision that no push has made keeps the commit of the one before. */
export function revisionTitle(revision: Revision): string {
  const { number, subject, run, restores, restoredFrom, newSettings = [] } = revision;
  if (subject === undefined || subject === '') return `Revision ${number}`;
  if (restores !== undefined || restoredFrom !== undefined) return `Back to “${subject}”`;
  if (kindOfRevision(revision) === 'settings') return `Changed ${firstOf(newSettings)}`;
  return run === undefined ? `${subject} (edited)` : subject;
}
