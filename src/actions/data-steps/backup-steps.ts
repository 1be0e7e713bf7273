import {
  type BackupStep,
  type BackupStepResult,
  backupStepResult,
  takeBackupStep,
} from '../../api/app-backups.ts';
import type { Node, Serve } from '../node.ts';
import type { Command } from './command.ts';
import { runStep } from './steps.ts';

/** The leader's end of a step, which reports the node's warnings. */
export function ask(
  command: Pick<Command, 'signal' | 'report'>,
  node: Node,
  body: BackupStep,
): Promise<BackupStepResult> {
  const { signal } = command;
  const connect = (): Promise<Serve> => node.connect(takeBackupStep, { node: node.id, body }, signal);
  return runStep(node, { connect, result: backupStepResult }, { signal, write: warningsFor(command) });
}

export function warningsFor(command: Pick<Command, 'report'>): (chunk: Uint8Array) => undefined {
  return (chunk) => {
    warn(command, Buffer.from(chunk).toString('utf8'));
  };
}

export function warn({ report }: Pick<Command, 'report'>, message: string): void {
  report({ kind: 'warning', code: 'ENGINE_VOLUME_BACKUP', message });
}
