import { renewCommand } from '../ingress/certificate-text.ts';
import type { FixAction } from './fix.ts';

// The commands that fixes offer. test/cli/fix-actions.test.ts checks that each command makes the call beside it, and
// that the web UI can make that call.

export const restartService = (project: string, service: string): FixAction => ({
  command: `flotilla compose -p ${project} restart ${service}`,
  label: `Restart ${service}`,
  operation: 'restartProject',
  input: { project, body: { services: [service] } },
});

export const startService = (project: string, service: string): FixAction => ({
  command: `flotilla compose -p ${project} start ${service}`,
  label: `Start ${service}`,
  operation: 'startProject',
  input: { project, body: { services: [service] } },
});

export const restartContainer = (name: string): FixAction => ({
  command: `flotilla restart ${name}`,
  label: 'Restart',
  operation: 'restartContainer',
  input: { name },
});

export const cancelJobRun = (name: string): FixAction => ({
  command: `flotilla rm -f ${name}`,
  label: 'Cancel the run',
  loss: 'The run is killed before it has finished its work.',
  operation: 'removeContainer',
  input: { name, force: true },
});

export const rollBack = (project: string, revision: number): FixAction => ({
  command: `flotilla compose -p ${project} rollback ${revision}`,
  label: `Roll back to revision ${revision}`,
  loss: 'The previous version then runs on the data that the failed version has left.',
  operation: 'rollbackProject',
  input: { project, body: { revision } },
});

export const deployBranch = (project: string): FixAction => ({
  command: `flotilla git sync ${project}`,
  label: 'Retry the push',
  operation: 'syncGitSource',
  input: { project },
});

export const resumePushes = (project: string): FixAction => ({
  command: `flotilla git resume ${project}`,
  label: 'Deploy pushes again',
  operation: 'resumeGitSource',
  input: { project },
});

export const renewCertificate = (host: string): FixAction => ({
  command: renewCommand(host),
  label: 'Order a certificate now',
  operation: 'renewHostCertificate',
  input: { host },
});

export const testReceiver = (name: string): FixAction => ({
  command: `flotilla notify test ${name}`,
  label: 'Send a test message',
  operation: 'testReceiver',
  input: { name },
});

export const runBackup = (name: string): FixAction => ({
  command: `flotilla backup run ${name}`,
  label: 'Run the backup',
  operation: 'runBackupSchedule',
  input: { name },
});

export const resumeBackups = (name: string): FixAction => ({
  command: `flotilla backup resume ${name}`,
  label: 'Resume the schedule',
  operation: 'resumeBackupSchedule',
  input: { name },
});

export const acceptBackupLoss = (name: string): FixAction => ({
  command: `flotilla backup accept-loss ${name}`,
  label: 'Accept the loss',
  loss: 'The schedule stops reporting that this data is missing.',
  operation: 'acceptBackupLoss',
  input: { name },
});

export const promoteCopy = (name: string): FixAction => ({
  command: `flotilla volume promote ${name}`,
  label: 'Continue with the copy',
  loss:
    'The services continue without everything that was written since the copy. If the node of the volume is ' +
    'only cut off, switch it off first: its containers would go on writing.',
  operation: 'promoteVolume',
  input: { name },
});

export const acceptVolumeLoss = (name: string): FixAction => ({
  command: `flotilla volume accept-loss ${name}`,
  label: 'Accept the loss',
  loss: 'The next standby copy replaces the one that still has the data.',
  operation: 'acceptVolumeLoss',
  input: { name },
});

export const removeLostWrites = (name: string): FixAction => ({
  command: `flotilla volume rm ${name}`,
  label: 'Remove the former volume',
  loss: 'The writes that the standby copy lacked are deleted.',
  operation: 'removeVolume',
  input: { name },
});
