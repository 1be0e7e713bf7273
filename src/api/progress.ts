import {
  listOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
  variants,
} from '../base/shape.ts';
import type { AwaitedChange, ChangeEvent, ProgressEvent } from '../model/progress.ts';

const awaitedChange: Shape<AwaitedChange> = named(
  'AwaitedChange',
  'What a stored change waits for. The leader sends this to other managers, and clients can ignore it.',
  struct<AwaitedChange>({
    projectName: text,
    services: listOf(text),
    slot: optional(number),
    releaseId: optional(text),
    fromRevision: number,
    updating: listOf(text),
    goal: oneOf('created', 'started', 'healthy', 'stopped', 'removed', 'restarted'),
    timeoutMs: nullable(number),
  }),
);

export const changeEvent: Shape<ChangeEvent> = named(
  'ChangeEvent',
  'Progress of a change. A later event with the same `id` replaces the earlier one; the last event is ' +
    '`done`, or an error.',
  variants('kind', {
    progress: struct<ProgressEvent>({
      kind: oneOf('progress'),
      id: text,
      parentId: optional(text),
      status: oneOf('working', 'done', 'warning', 'error'),
      text,
      details: optional(text),
      currentBytes: optional(number),
      totalBytes: optional(number),
      awaited: optional(awaitedChange),
    }),
    warning: object({ kind: oneOf('warning'), code: text, message: text }),
    done: object({ kind: oneOf('done'), spared: optional(listOf(text)) }),
  }),
);
