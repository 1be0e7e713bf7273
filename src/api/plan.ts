import { mountRowShape } from '../model/data/mount-table.ts';
import {
  flag,
  integer,
  listOf,
  named,
  nullable,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
} from '../base/shape.ts';
import type {
  Plan,
  PlannedFiles,
  PlannedJob,
  PlannedObject,
  PlannedService,
  PlannedStep,
} from '../model/plan.ts';

const service = struct<PlannedService>({
  name: text,
  containers: listOf(
    struct<PlannedService['containers'][number]>({
      name: text,
      action: oneOf('create', 'recreate', 'restart', 'start', 'stop', 'remove', 'adjust'),
    }),
  ),
  reasons: listOf(text),
  order: nullable(
    struct<NonNullable<PlannedService['order']>>({
      order: oneOf('start-first', 'stop-first'),
      reason: text,
    }),
  ),
  onFailure: optional(text),
  canary: optional(text),
  connections: nullable(text),
  data: optional(listOf(text)),
  obstacle: optional(text),
});

export const plan: Shape<Plan> = named(
  'Plan',
  'What a deployment would change: images to fetch, networks and volumes, containers by service and ' +
    'why, and the steps in their order.',
  struct<Plan>({
    images: listOf(struct<Plan['images'][number]>({ name: text, action: oneOf('pull', 'build') })),
    objects: listOf(
      struct<PlannedObject>({
        kind: oneOf('network', 'volume'),
        name: text,
        action: oneOf('create', 'remove'),
      }),
    ),
    services: listOf(service),
    jobs: optional(
      listOf(
        struct<PlannedJob>({
          name: text,
          action: oneOf('create', 'adjust', 'start', 'stop', 'remove'),
          reasons: listOf(text),
        }),
      ),
    ),
    unchanged: listOf(text),
    variables: optional(listOf(text)),
    mounts: optional(listOf(mountRowShape)),
    sent: optional(listOf(struct<PlannedFiles>({ path: text, names: listOf(text), isCopy: flag }))),
    runningRevision: optional(integer),
    warnings: optional(listOf(text)),
    steps: listOf(
      struct<PlannedStep>({
        action: oneOf('create', 'start', 'stop', 'remove', 'rename'),
        container: text,
        to: optional(text),
      }),
    ),
  }),
);
