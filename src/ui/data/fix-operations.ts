import { restoreProject } from '../../api/app-backups.ts';
import { renewHostCertificate } from '../../api/certificates.ts';
import { removeContainer, restartContainer } from '../../api/containers.ts';
import { resumeGitSource, syncGitSource } from '../../api/git.ts';
import { removeNode, updateNode } from '../../api/nodes.ts';
import { testReceiver } from '../../api/notifications.ts';
import type { Operation } from '../../api/operation.ts';
import { restartProject, rollbackCode, rollbackProject, startProject } from '../../api/projects.ts';
import { acceptBackupLoss, resumeBackupSchedule, runBackupSchedule } from '../../api/schedules.ts';
import { recreateService } from '../../api/services.ts';
import { acceptVolumeLoss, promoteVolume } from '../../api/standby.ts';
import { restoreVolume } from '../../api/volume-data.ts';
import { removeVolume } from '../../api/volumes.ts';

/** The operations that fixes name, by ID. A fix with another operation only shows its command. */
export const fixOperations: Readonly<Record<string, Operation>> = {
  acceptBackupLoss,
  acceptVolumeLoss,
  promoteVolume,
  recreateService,
  removeContainer,
  removeNode,
  removeVolume,
  renewHostCertificate,
  restartContainer,
  restartProject,
  restoreProject,
  restoreVolume,
  resumeBackupSchedule,
  resumeGitSource,
  rollbackCode,
  rollbackProject,
  runBackupSchedule,
  startProject,
  syncGitSource,
  testReceiver,
  updateNode,
};
