/** The command that a restore serves. */
export type Purpose = 'restore' | 'upgrade' | 'reset';

/** How each purpose is reported. `result` completes "the application has …". */
export const purposeWords: Readonly<
  Record<Purpose, Readonly<Record<'working' | 'done' | 'result', string>>>
> = {
  restore: { working: 'Restoring', done: 'Restored', result: 'the restored data' },
  upgrade: { working: 'Upgrading', done: 'Upgraded', result: 'the upgraded database' },
  reset: { working: 'Resetting', done: 'Reset', result: 'a new database' },
};
