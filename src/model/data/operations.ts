/**
 * A restore is a `download` until it begins to change the data. A `copy` is one round of a standby copy. A `reading`
 * by a restore, the `writing` of a backup and the `removal` of old backups concern a repository. An `import` and a
 * `recovery` consist of restores, which take the data.
 */
export type DataOperation =
  | 'backup'
  | 'frequent backup'
  | 'download'
  | 'restore'
  | 'move'
  | 'promotion'
  | 'copy'
  | 'deployment'
  | 'reading'
  | 'writing'
  | 'removal'
  | 'import'
  | 'recovery';

/** What an operation does that finds another one at work on the same data. */
export type Meeting = 'runs' | 'waits' | 'cancels' | 'fails';

type Listed = Exclude<DataOperation, 'frequent backup'>;

/**
 * By the operation that arrives, and then by the one that is at work. Pairs that are not listed run together.
 *
 * - A deployment may be an urgent fix, so it never waits. The backup of its application begins again instead.
 * - A restore cancels a backup, which would make the data that is being replaced the newest backup.
 */
const meetings: Record<Listed, Partial<Record<Listed, Meeting>>> = {
  backup: {
    backup: 'waits',
    download: 'waits',
    restore: 'waits',
    move: 'waits',
    promotion: 'waits',
    deployment: 'waits',
  },
  download: {
    backup: 'cancels',
    download: 'fails',
    restore: 'fails',
    move: 'fails',
    promotion: 'fails',
  },
  restore: {
    backup: 'cancels',
    download: 'fails',
    restore: 'fails',
    move: 'fails',
    promotion: 'fails',
    copy: 'cancels',
  },
  move: { backup: 'waits', download: 'fails', restore: 'fails', move: 'fails', promotion: 'fails' },
  promotion: {
    backup: 'cancels',
    download: 'fails',
    restore: 'fails',
    move: 'fails',
    promotion: 'fails',
    copy: 'cancels',
  },
  copy: { restore: 'waits', promotion: 'waits', copy: 'waits' },
  deployment: { restore: 'fails' },
  reading: { removal: 'waits' },
  // Restic locks the whole repository for a removal.
  writing: { removal: 'waits' },
  removal: { reading: 'waits', writing: 'waits', removal: 'waits' },
  import: { import: 'waits' },
  // One that was interrupted may still be undoing its last restore.
  recovery: { recovery: 'waits' },
};

export function meetingOf(arriving: DataOperation, atWork: DataOperation): Meeting {
  // A migration would queue behind the dump, and visitors behind the migration.
  if (arriving === 'deployment' && atWork === 'frequent backup') return 'cancels';
  const listed = (one: DataOperation): Listed => (one === 'frequent backup' ? 'backup' : one);
  return meetings[listed(arriving)][listed(atWork)] ?? 'runs';
}

/** Each completes "the data is being …". */
export const operationTexts: Readonly<Record<DataOperation, string>> = {
  backup: 'backed up',
  'frequent backup': 'backed up',
  writing: 'written to by a backup',
  download: 'restored',
  restore: 'restored',
  move: 'moved',
  promotion: 'promoted',
  copy: 'copied',
  deployment: 'deployed',
  reading: 'read by a restore',
  removal: 'cleared of old backups',
  import: 'worked on',
  recovery: 'recovered',
};
