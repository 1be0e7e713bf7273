/**
 * One line of progress in the format of Compose: ` <id> <text> <details>`. A later event with the same ID
 * replaces the line. IDs: `Network shop_front`, `Volume shop_data`, `Image nginx:1.25`, `Container
 * shop-web-1`.
 */
export type ProgressEvent = {
  readonly kind: 'progress';
  readonly id: string;
  /** The image that a layer belongs to. */
  readonly parentId?: string;
  readonly status: 'working' | 'done' | 'warning' | 'error';
  /** A `Phase`, or other words for a line that is only printed. */
  readonly text: string;
  readonly details?: string;
  readonly currentBytes?: number;
  readonly totalBytes?: number;
  /** Only between managers, and only in the first line after the change was stored. */
  readonly awaited?: AwaitedChange;
};

/** The steps of an object, by the names that Compose has for them in its JSON. */
export type Phase =
  | 'Creating'
  | 'Created'
  | 'Starting'
  | 'Started'
  | 'Waiting'
  | 'Healthy'
  | 'Running'
  | 'Restarting'
  | 'Stopping'
  | 'Stopped'
  | 'Exited'
  | 'Removing'
  | 'Removed'
  | 'Recreate'
  | 'Recreated';

export function isInPhase(event: ChangeEvent, ...phases: readonly Phase[]): boolean {
  return event.kind === 'progress' && phases.some((one) => one === event.text);
}

/** What a call waits for after it has stored its change. With this, another manager can do the waiting. */
export type AwaitedChange = {
  readonly projectName: string;
  readonly services: readonly string[];
  readonly slot?: number | undefined;
  readonly releaseId?: string | undefined;
  readonly fromRevision: number;
  readonly updating: readonly string[];
  readonly goal: Goal;
  readonly timeoutMs: number | null;
};

/**
 * The response of an API call that changes something, line by line: warnings, progress, and finally `done`,
 * or an error if it fails.
 */
export type ChangeEvent =
  | ProgressEvent
  | { readonly kind: 'warning'; readonly code: string; readonly message: string }
  /** `spared`: the services that a rollback has left as they were. */
  | { readonly kind: 'done'; readonly spared?: readonly string[] | undefined };

/** The state that such a call waits for before it returns `done`. */
export type Goal = 'created' | 'started' | 'healthy' | 'stopped' | 'removed' | 'restarted';
