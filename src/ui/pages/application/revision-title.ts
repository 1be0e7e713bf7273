import type { Revision } from '../../../api/projects.ts';
import type { DeploymentResult } from '../../../model/revisions/deployment-record.ts';
import type { Status } from '../../data/status.ts';

export const resultBadges: Readonly<Record<DeploymentResult, Status>> = {
  running: { tone: 'busy', label: 'Deploying' },
  succeeded: { tone: 'good', label: 'Deployed' },
  failed: { tone: 'bad', label: 'Failed' },
  interrupted: { tone: 'idle', label: 'Interrupted' },
};

/** The subject of its commit, if it has one. */
export function revisionTitle({ number, subject, restores }: Revision): string {
  if (subject === undefined || subject === '') return `Revision ${number}`;
  return restores === undefined ? subject : `Back to “${subject}”`;
}
