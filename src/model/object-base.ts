/**
 * The objects of the store. Each has a kind, an ID that is never reused, and a version: the revision of the
 * entry that last wrote it, for compare-and-set changes. Times are set by the leader, in milliseconds since
 * 1970. Objects are immutable: a change writes a new one.
 */
export type ObjectKind =
  | 'cluster'
  | 'node'
  | 'project'
  | 'network'
  | 'volume'
  | 'secret'
  | 'config'
  | 'definition'
  | 'revision'
  | 'service'
  | 'task'
  | 'record';

export const objectKinds: readonly ObjectKind[] = [
  'cluster',
  'node',
  'project',
  'network',
  'volume',
  'secret',
  'config',
  'definition',
  'revision',
  'service',
  'task',
  'record',
];

export type ObjectBase<Kind extends ObjectKind> = {
  readonly kind: Kind;
  readonly id: string;
  /** Set when the object is stored; 0 before. */
  readonly version: number;
  /** Set when the object is stored. */
  readonly createdMs: number;
  readonly updatedMs: number;
};
