import {
  flag,
  integer,
  listOf,
  named,
  none,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
  variants,
} from '../base/shape.ts';
import { copiedVolumeShape, standbyStatusShape } from '../model/standby/standby.ts';
import { connection, events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';

export const listStandbyCopies = operation({
  method: 'GET',
  path: '/v1/standby-copies',
  permission: 'read',
  runsOn: 'manager',
  summary: 'List the volumes that get standby copies, with the node and the time of the last one',
  response: message(listOf(standbyStatusShape)),
});

export const planPromotion = operation({
  method: 'GET',
  path: '/v1/volumes/{name}/promotion',
  permission: 'read',
  runsOn: 'leader',
  summary:
    'Describe the standby copy that a promotion would use. Fails if the volume could not be promoted',
  parameters: { name: text },
  /** `warning`: the former containers may keep running, or the copy has already taken over. */
  response: message(object({ standby: standbyStatusShape, nowMs: number, warning: optional(text) })),
});

export const promoteVolume = operation({
  method: 'POST',
  path: '/v1/volumes/{name}/promote',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Start the services of a volume on its standby copy, without the writes since that copy. ' +
    'The former node keeps its files under another name',
  parameters: { name: text },
  response: events(changeEvent),
});

export const acceptVolumeLoss = operation({
  method: 'POST',
  path: '/v1/volumes/{name}/accept-loss',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Confirm that a volume was emptied on purpose, so that its standby copy can be replaced or removed. ' +
    'After the failover of a path, this ends the report of its lost writes',
  parameters: { name: text },
  response: message(none),
});

const generation = { id: text, generation: integer };
const pass = oneOf('quick', 'checksum', 'suspects');

export type StandbyStep = ValueOf<typeof standbyStep>;
const standbyStep = named(
  'StandbyStep',
  "A node's part in a standby copy. `id`: that of the volume with `x-standby`. `base`: the last complete generation.",
  variants('kind', {
    begin: object({ kind: oneOf('begin'), id: text }),
    snapshot: object({
      kind: oneOf('snapshot'),
      ...generation,
      base: nullable(integer),
      names: listOf(text),
      slots: listOf(text),
      pauseMsMax: number,
    }),
    send: object({ kind: oneOf('send'), ...generation, name: text }),
    receive: object({
      kind: oneOf('receive'),
      ...generation,
      base: nullable(integer),
      name: text,
      pass,
    }),
    seal: object({ kind: oneOf('seal'), ...generation }),
    stage: object({
      kind: oneOf('stage'),
      ...generation,
      name: text,
      as: object({ name: text, id: text }),
    }),
    tidy: object({
      kind: oneOf('tidy'),
      id: text,
      generation: optional(integer),
      statuses: optional(listOf(standbyStatusShape)),
    }),
  }),
);

export type StandbyStepResult = ValueOf<typeof standbyStepResult>;
export const standbyStepResult = object({
  base: optional(integer),
  /** What a copy may use of the disk. */
  roomBytes: optional(number),
  snapshot: optional(
    object({
      /** From the start of the step until the pause. */
      afterMs: number,
      pauseMs: number,
      volumes: listOf(
        object({ volume: copiedVolumeShape, newBytes: number, isBaseKnown: flag, hasSuspects: flag }),
      ),
    }),
  ),
});

export const takeStandbyStep = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/standby-steps',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'namedNode',
  summary:
    "Take a step of a standby copy on a node. Frames carry rsync's protocol; the last has the result",
  parameters: { node: text },
  body: message(standbyStep),
  response: connection('flotilla'),
});
