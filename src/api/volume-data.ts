import {
  flag,
  integerFrom,
  listOf,
  mapOf,
  named,
  number,
  object,
  oneOf,
  optional,
  text,
  textLike,
  type ValueOf,
  variants,
} from '../base/shape.ts';
import { suspectedLoss } from '../model/backups/records.ts';
import { fileTimes } from '../model/data/data-loss.ts';
import { connection, events, message, operation } from './operation.ts';
import { changeEvent } from './progress.ts';
import { placeFacts } from '../model/data/place-facts.ts';

export const moveVolume = operation({
  method: 'POST',
  path: '/v1/volumes/{name}/move',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Move a volume, or the anonymous volumes of a service, to another node, with the services that mount them. ' +
    'The former node keeps a copy under another name. If the client disconnects first, nothing is moved',
  parameters: { name: text },
  body: message(object({ node: text })),
  response: events(changeEvent),
});

export const moveNodeData = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/move-data',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Move all volumes of a node to other nodes. Fails at the end if any data stays, such as that of a bind mount',
  parameters: { node: text },
  response: events(changeEvent),
});

export const repository = named(
  'ResticVariables',
  "Restic's environment: RESTIC_REPOSITORY, RESTIC_PASSWORD, " +
    'and the variables of its storage, such as AWS_ACCESS_KEY_ID.',
  mapOf(text),
);

export const storage = optional(
  named('BackupStorageName', 'A stored repository, instead of `repository`. Only for admins.', text),
);

/** A shell command in a running container with the volume; `container` is needed if there are several. */
const inContainer = { command: optional(text), container: optional(text) };

/** The snapshot gets the tag `schedule=NAME`, and older ones of the volume with that tag are removed. */
export const series = object({
  name: textLike('a name', /^[a-zA-Z0-9][a-zA-Z0-9_.-]*$/),
  keep: integerFrom(1, 10_000),
  skipsWeekly: optional(flag),
});

/** Whose snapshots these are; a leader of 0.2.0 doesn't say. */
const installation = optional(text);

export const backUpVolume = operation({
  method: 'POST',
  path: '/v1/volumes/{name}/backup',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Back up a volume with restic on its node. Its containers pause for a still copy; ' +
    'with `isToStop`, or if there can be no such copy, they stop for the upload. ' +
    "With `command`, they keep running, and the command's " +
    'output is saved instead. `isToCreate`: creates the repository if there is none. ' +
    '`series`: tags the snapshot with a name, and then removes all but the last `keep` snapshots with that tag ' +
    'that this installation has made of this volume; without `skipsWeekly`, one for each of four weeks stays too. ' +
    '`maxPauseMs`: the backup fails, and the containers start, when they have been stopped for this long',
  parameters: { name: text },
  body: message(
    object({
      repository,
      storage,
      isToCreate: optional(flag),
      series: optional(series),
      isToStop: optional(flag),
      maxPauseMs: optional(number),
      ...inContainer,
    }),
  ),
  response: events(changeEvent),
});

export const restoreVolume = operation({
  method: 'POST',
  path: '/v1/volumes/{name}/restore',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Restore a volume from the last snapshot of the volume `from`, by default of itself. ' +
    'Its present files are kept under another name. ' +
    'With `command`, that reads a saved dump instead. `node`: for a volume that no node has',
  parameters: { name: text },
  body: message(
    object({
      repository,
      storage,
      snapshot: optional(text),
      from: optional(text),
      node: optional(text),
      ...inContainer,
    }),
  ),
  response: events(changeEvent),
});

export const putVolumeBack = operation({
  method: 'POST',
  path: '/v1/volumes/{name}/put-back',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Give the files that a removal, a restore, a move or a promotion has kept back to their volume. ' +
    'Its present files are kept under another name',
  parameters: { name: text },
  response: events(changeEvent),
});

const incoming = { name: text, id: text };
const pass = oneOf('live', 'final', 'check');

export type VolumeStep = ValueOf<typeof volumeStep>;
const volumeStep = named(
  'VolumeStep',
  "A node's part in a move, a backup or a restore. `id`: that of the command.",
  variants('kind', {
    survey: object({ kind: oneOf('survey'), names: listOf(text), slots: listOf(text), isSized: flag }),
    send: object({ kind: oneOf('send'), name: text, pass }),
    receive: object({ kind: oneOf('receive'), ...incoming, pass }),
    install: object({ kind: oneOf('install'), ...incoming, labels: mapOf(text), asideName: text }),
    link: object({ kind: oneOf('link'), ...incoming, from: text }),
    discard: object({ kind: oneOf('discard'), ...incoming }),
    remove: object({ kind: oneOf('remove'), name: text }),
    open: object({ kind: oneOf('open'), repository, isToCreate: flag, isToWrite: optional(flag) }),
    backup: object({
      kind: oneOf('backup'),
      name: text,
      repository,
      series: optional(series),
      installation,
      ...inContainer,
    }),
    forget: object({
      kind: oneOf('forget'),
      name: text,
      repository,
      series,
      installation,
      newestId: optional(text),
      openLosses: optional(listOf(suspectedLoss)),
    }),
    restore: object({
      kind: oneOf('restore'),
      ...incoming,
      repository,
      from: text,
      installation,
      snapshot: optional(text),
      ...inContainer,
    }),
  }),
);

export type VolumeStepResult = ValueOf<typeof volumeStepResult>;
export const volumeStepResult = object({
  volumes: optional(
    listOf(object({ name: text, labels: mapOf(text), createdMs: number, users: listOf(text) })),
  ),
  sizeBytes: optional(number),
  fileCount: optional(number),
  modified: optional(fileTimes),
  freeBytes: optional(number),
  /** What a copy can use without making the disk nearly full. */
  roomBytes: optional(number),
  /** Of each name in a survey. */
  places: optional(listOf(placeFacts)),
  isReplaced: optional(flag),
  /** The name of the former files. A node of 0.5.0 leaves it out, and uses `asideName`. */
  kept: optional(text),
  losses: optional(listOf(suspectedLoss)),
  removalFailure: optional(text),
  snapshot: optional(text),
  /** Of a restored snapshot. */
  tags: optional(listOf(text)),
});

export const takeVolumeStep = operation({
  method: 'POST',
  path: '/v1/nodes/{node}/volume-steps',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'namedNode',
  summary:
    'Take a step of a move, a backup or a restore on a node. Frames ' +
    "carry rsync's protocol or restic's warnings; the last has the result",
  parameters: { node: text },
  body: message(volumeStep),
  response: connection('flotilla'),
});
