/** What `flotilla deploy` has sent: a commit, a commit with uncommitted changes, or a directory without a commit. */
export const uploadKinds = ['commit', 'changes', 'directory'] as const;
export type UploadKind = (typeof uploadKinds)[number];

export const uploadTexts: Readonly<Record<UploadKind, string>> = {
  commit: 'from a checkout',
  changes: 'from a checkout with uncommitted changes',
  directory: 'from a directory without a commit',
};
