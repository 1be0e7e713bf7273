import { renewHostCertificate } from '../../api/certificates.ts';
import { removeContainer, restartContainer } from '../../api/containers.ts';
import { resumeGitSource, syncGitSource } from '../../api/git.ts';
import { testReceiver } from '../../api/notifications.ts';
import type { Operation } from '../../api/operation.ts';
import { restartProject, rollbackProject, startProject } from '../../api/projects.ts';
import { acceptBackupLoss, resumeBackupSchedule, runBackupSchedule } from '../../api/schedules.ts';
import { acceptVolumeLoss, promoteVolume } from '../../api/standby.ts';
import { removeVolume } from '../../api/volumes.ts';

/** The operations that fixes name, by ID. A fix with another operation only shows its command. */
export const fixOperations: Readonly<Record<string, Operation>> = {
  acceptBackupLoss,
  acceptVolumeLoss,
  promoteVolume,
  removeContainer,
  removeVolume,
  renewHostCertificate,
  restartContainer,
  restartProject,
  resumeBackupSchedule,
  resumeGitSource,
  rollbackProject,
  runBackupSchedule,
  startProject,
  syncGitSource,
  testReceiver,
};
