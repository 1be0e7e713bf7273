import type { TaskObject } from './task-object.ts';

/** What a node does with a task while it has no leader. New behaviour gets a case here, and no further flag. */
export type LeaderlessRule = {
  /**
   * When the node loses contact with the leader:
   * - continues: nothing changes
   * - resumes: it was stopped for a backup or a restore, and starts again
   * - stops: it is the sole writer of its storage, and the leader is going to start it elsewhere
   * - stops-by-lease: the same, and it also ends if the daemon does, because a standby copy takes over
   */
  readonly whenCutOff: 'continues' | 'resumes' | 'stops' | 'stops-by-lease';
  /**
   * Whether the node may start it before it has heard the leader:
   * - alone: yes
   * - not-after-boot: not after a boot, because its data may have been restored on another node
   * - after-leader: not even after a restart of the daemon, because another container may be writing its data
   */
  readonly start: 'alone' | 'not-after-boot' | 'after-leader';
};

type Flags = Pick<TaskObject, 'isSoleWriter' | 'awaitsLeader' | 'hasBackup' | 'resumesAlone'>;

export function leaderlessRuleOf({
  isSoleWriter,
  awaitsLeader,
  hasBackup,
  resumesAlone,
}: Flags): LeaderlessRule {
  if (isSoleWriter === true)
    return { whenCutOff: awaitsLeader === true ? 'stops-by-lease' : 'stops', start: 'after-leader' };
  const whenCutOff = resumesAlone === true ? 'resumes' : 'continues';
  if (awaitsLeader === true) return { whenCutOff, start: 'after-leader' };
  return { whenCutOff, start: hasBackup === true ? 'not-after-boot' : 'alone' };
}

export function stopsWhenCutOff(task: Flags): boolean {
  const { whenCutOff } = leaderlessRuleOf(task);
  return whenCutOff === 'stops' || whenCutOff === 'stops-by-lease';
}
