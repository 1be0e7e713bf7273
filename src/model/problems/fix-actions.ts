import { shellWord } from '../../base/shell-word.ts';
import { renewCommand } from '../ingress/certificate-text.ts';
import type { FixAction } from './fix.ts';

// The commands that fixes offer. test/cli/fix-actions.test.ts checks that each command makes the call beside it, and
// that the web UI can make that call.

export const restartService = (project: string, service: string): FixAction => ({
  command: `flotilla restart -p ${project} ${service}`,
  label: `Restart ${service}`,
  operation: 'restartProject',
  input: { project, body: { services: [service] } },
});

export const startService = (project: string, service: string): FixAction => ({
  command: `flotilla app start -p ${project} ${service}`,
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
  command: `flotilla rollback -p ${project} ${revision}`,
  label: `Roll back to revision ${revision}`,
  loss: 'The previous version then runs on the data that the failed version has left.',
  operation: 'rollbackCode',
  input: { project, body: { revision } },
});

export const restoreRevision = (project: string, revision: number): FixAction => ({
  command: `flotilla compose -p ${project} rollback ${revision}`,
  label: `Restore revision ${revision} with its settings`,
  loss: 'The stored settings stay as they are, so the next deployment applies them again.',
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
  command: `flotilla volume accept-loss ${shellWord(name)}`,
  label: 'Accept the loss',
  loss: 'The next standby copy replaces the one that still has the data.',
  operation: 'acceptVolumeLoss',
  input: { name },
});

export const acceptLostWrites = (name: string): FixAction => ({
  ...acceptVolumeLoss(name),
  loss: 'The lost writes are no longer reported. Their files stay on the former node.',
});

export const removeLostWrites = (name: string): FixAction => ({
  command: `flotilla volume rm ${name}`,
  label: 'Remove the former volume',
  loss: 'The writes that the standby copy lacked are deleted.',
  operation: 'removeVolume',
  input: { name },
});

export const restoreVolume = (name: string, snapshot: string): FixAction => ({
  command: `flotilla volume restore --snapshot ${snapshot} ${name}`,
  label: `Restore ${name}`,
  loss: 'The services continue with the files of that backup. The present files are kept under another name.',
  operation: 'restoreVolume',
  input: { name, body: { repository: {}, snapshot } },
});

export const restoreApplication = (project: string, snapshot: string): FixAction => ({
  command: `flotilla backup restore -p ${project} --snapshot ${snapshot}`,
  label: `Restore ${project}`,
  loss:
    'This replaces the data and the services of the application. The present data is kept in other volumes. ' +
    'Leave this tab open until the restore is done.',
  operation: 'restoreProject',
  input: { project, body: { repository: {}, snapshot } },
});

export const giveUpRestore = (project: string): FixAction => ({
  command: `flotilla backup restore -p ${project} --give-up`,
  label: 'Give up the restore',
  loss: 'The data stays as it is, although only a part of it may have been restored.',
  operation: 'restoreProject',
  input: { project, body: { isToGiveUp: true } },
});

export const demoteNode = (node: string): FixAction => ({
  command: `flotilla node demote ${node}`,
  label: `Demote ${node}`,
  loss: 'The cluster has one manager fewer. If the node returns, it is a worker.',
  operation: 'updateNode',
  input: { node, body: { role: 'worker' } },
});

export const removeNode = (node: string): FixAction => ({
  command: `flotilla node rm ${node}`,
  label: `Remove ${node}`,
  loss: 'The node has to join again if it returns.',
  operation: 'removeNode',
  input: { node },
});

export const giveUpNode = (node: string): FixAction => ({
  command: `flotilla node rm --force ${node}`,
  label: `Give up ${node} and its data`,
  loss: 'The cluster loses all data that is only on this node. Its services start with empty volumes elsewhere.',
  operation: 'removeNode',
  input: { node, force: true },
});

/** `name`: as `service ls` shows it. */
export const recreateService = (project: string, service: string, name: string): FixAction => ({
  command: `flotilla service update --force ${name}`,
  label: `Replace the containers of ${name}`,
  loss: 'The files that the containers have written outside of their volumes are deleted.',
  operation: 'recreateService',
  input: { project, service },
});

export const removeContainer = (name: string): FixAction => ({
  command: `flotilla rm --force ${name}`,
  label: `Remove ${name}`,
  loss: 'The container is killed, and the files that it has written outside of its volumes are deleted.',
  operation: 'removeContainer',
  input: { name, force: true },
});
