import { errorFactShape } from '../base/error-envelope.ts';
import {
  flag,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  type Shape,
  struct,
  text,
  type ValueOf,
  variants,
  integer,
} from '../base/shape.ts';
import type { ContainerUsage, LogLine } from '../model/container.ts';
import { inspectedImageConfig } from './image-transfers.ts';
import { endpoints, inspectedContainer, mountPoints } from './inspected-container.ts';
import { containerUpdateShape } from '../model/services/updated-spec.ts';
import { logParameters } from './log-parameters.ts';
import { bytes, connection, events, message, operation } from './operation.ts';

const texts = listOf(text);
const labels = mapOf(text);

export type ContainerSummary = ValueOf<typeof containerSummary>;
const containerSummary = named(
  'ContainerSummary',
  'A container as shown by `flotilla ps`. `projectName`, `serviceName` and `slot` are null if it does ' +
    'not belong to an application.',
  object({
    id: text,
    name: text,
    image: text,
    imageId: text,
    command: texts,
    projectName: nullable(text),
    serviceName: nullable(text),
    slot: nullable(integer),
    createdMs: number,
    startedMs: nullable(number),
    finishedMs: nullable(number),
    state: oneOf('created', 'running', 'paused', 'restarting', 'exited', 'dead', 'removing'),
    exitCode: nullable(integer),
    health: oneOf('none', 'starting', 'healthy', 'unhealthy'),
    ports: listOf(
      object({
        hostIp: nullable(text),
        hostPort: nullable(integer),
        containerPort: integer,
        protocol: text,
      }),
    ),
    networks: texts,
    mounts: texts,
    labels,
    /** Why it is not in the desired state; null if it is. */
    error: nullable(
      object({ code: text, message: text, hint: nullable(text), fact: optional(errorFactShape) }),
    ),
    /** Only with `sizes`: what it has written, and its image. */
    size: optional(object({ writtenBytes: number, imageBytes: number })),
    /** Only with `details`, for containers of this node: as `inspect` shows them. */
    details: optional(
      object({
        networkMode: text,
        networks: endpoints,
        mounts: mountPoints,
        annotations: optional(mapOf(text)),
      }),
    ),
    /** Only for a container on another node, because this one may not have its image. */
    imageOrigin: optional(
      object({ createdMs: number, sizeBytes: number, os: text, architecture: text }),
    ),
  }),
);

export const logLine: Shape<LogLine> = named(
  'LogLine',
  'A line of output. `isPartial`: the line is very long, and the next event of the same stream continues it. ' +
    '`isUnfinished`: the container has not written a line break at its end.',
  struct<LogLine>({
    stream: oneOf('stdout', 'stderr'),
    timeMs: number,
    time: text,
    text,
    isPartial: flag,
    isUnfinished: optional(flag),
  }),
);

export const listContainers = operation({
  method: 'GET',
  path: '/v1/containers',
  permission: 'read',
  runsOn: 'managerIfProject',
  summary:
    'List running containers, or all with `all`. `sizes` takes longer the more files they have written',
  parameters: {
    project: optional(text),
    all: optional(flag),
    sizes: optional(flag),
    details: optional(flag),
  },
  response: message(listOf(containerSummary)),
});

export const inspectContainer = operation({
  method: 'GET',
  path: '/v1/containers/{name}',
  permission: 'read',
  runsOn: 'containerNode',
  summary: 'Inspect a container by name, ID, or a prefix of its ID. `size`: with the size of its files',
  parameters: { name: text, size: optional(flag) },
  response: message(inspectedContainer),
});

export const removeContainer = operation({
  method: 'DELETE',
  path: '/v1/containers/{name}',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Remove a container. If its service still needs one, a new container replaces it, and `replacedBy` ' +
    'names the service. With `release`, on a single node, its slot stays vacant until the next `up`',
  parameters: { name: text, force: optional(flag), volumes: optional(flag), release: optional(flag) },
  response: message(
    named(
      'RemovedContainer',
      'The service that gets a new container; null if none does.',
      object({ replacedBy: nullable(object({ projectName: text, serviceName: text })) }),
    ),
  ),
});

export const removeNamedServices = operation({
  method: 'POST',
  path: '/v1/containers/remove-services',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Remove the services of compose files whose containers are all among `names`, until the next `up`. ' +
    '`removed`: those of the names that are gone. In a cluster with several nodes, none are',
  body: message(object({ names: texts, force: optional(flag), volumes: optional(flag) })),
  response: message(object({ removed: texts })),
});

export const containerLogs = operation({
  method: 'GET',
  path: '/v1/containers/{name}/logs',
  permission: 'read',
  runsOn: 'containerNode',
  summary: 'Read the output of a container',
  parameters: { name: text, ...logParameters },
  response: events(logLine),
});

export type ContainerOutputEvent = ValueOf<typeof containerOutputEvent>;
const containerOutputEvent = named(
  'ContainerOutputEvent',
  'A line of output, or an exit of the container. `nextRun`: the following lines are of a run that ' +
    'began then. `present`: all existing lines have been sent, up to this position. `beat`: a ' +
    'heartbeat, every second.',
  variants('kind', {
    line: object({ kind: oneOf('line'), line: logLine }),
    exited: object({
      kind: oneOf('exited'),
      exitCode: integer,
      startedMs: number,
      finishedMs: number,
    }),
    nextRun: object({ kind: oneOf('nextRun'), startMs: number }),
    present: object({
      kind: oneOf('present'),
      position: nullable(object({ inode: integer, offset: integer })),
    }),
    beat: object({ kind: oneOf('beat') }),
  }),
);

export const readContainerOutput = operation({
  method: 'GET',
  path: '/v1/containers/{name}/output',
  permission: 'read',
  runsOn: 'containerNode',
  summary:
    'Read the output of a container from a position on, and its exits. Managers use it for the logs of ' +
    'applications on several nodes',
  parameters: { name: text, ...logParameters, inode: optional(integer), offset: optional(integer) },
  response: events(containerOutputEvent),
});

/** The client runs the hooks of the service itself. Only for a container on the node that gets the call. */
const noHooks = optional(flag);

export const startContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/start',
  permission: 'change',
  runsOn: 'manager',
  summary: 'Start a stopped container',
  parameters: { name: text, noHooks },
  response: message(object({})),
});

export const stopContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/stop',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Stop a container with its stop signal or the given one, and with SIGKILL after a grace period',
  parameters: { name: text, graceMs: optional(number), signal: optional(text), noHooks },
  response: message(object({})),
});

export const restartContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/restart',
  permission: 'change',
  runsOn: 'manager',
  summary: 'Stop a container if it is running, and start it',
  parameters: { name: text, graceMs: optional(number), signal: optional(text), noHooks },
  response: message(object({})),
});

export const pauseContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/pause',
  permission: 'change',
  runsOn: 'containerNode',
  summary: 'Suspend all processes of a running container',
  parameters: { name: text },
  response: message(object({})),
});

export const unpauseContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/unpause',
  permission: 'change',
  runsOn: 'containerNode',
  summary: 'Resume the processes of a paused container',
  parameters: { name: text },
  response: message(object({})),
});

export const listContainerProcesses = operation({
  method: 'GET',
  path: '/v1/containers/{name}/processes',
  permission: 'read',
  runsOn: 'containerNode',
  summary: "List a container's processes, with the columns of the host's `ps`. `option`: options for it",
  parameters: { name: text, option: optional(texts) },
  response: message(object({ titles: texts, processes: listOf(texts) })),
});

export const readContainerUsage = operation({
  method: 'GET',
  path: '/v1/containers/{name}/usage',
  permission: 'read',
  runsOn: 'containerNode',
  summary: 'What the processes of a running container use now, and have used since its start',
  parameters: { name: text },
  response: message(
    struct<ContainerUsage>({
      cpuMs: number,
      memoryBytes: number,
      memoryLimitBytes: number,
      network: object({ receivedBytes: number, sentBytes: number }),
      disk: object({ readBytes: number, writtenBytes: number }),
      processes: integer,
    }),
  ),
});

export const killContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/kill',
  permission: 'change',
  runsOn: 'manager',
  summary:
    "Send a signal to a container's process. After SIGKILL, its restart policy does not start it again",
  parameters: { name: text, signal: optional(text) },
  response: message(object({})),
});

export const waitForContainer = operation({
  method: 'GET',
  path: '/v1/containers/{name}/exit',
  permission: 'read',
  runsOn: 'manager',
  summary: 'Wait until a container has exited',
  parameters: { name: text },
  response: events(object({ exitCode: integer })),
});

export const pruneContainers = operation({
  method: 'POST',
  path: '/v1/containers/prune',
  permission: 'change',
  runsOn: 'thisManager',
  summary:
    'Remove the containers that `run` and `create` made and that are not running. Containers of ' +
    'applications stay: `down` removes them',
  body: message(
    object({
      untilMs: optional(nullable(number)),
      labels: optional(texts),
      withoutLabels: optional(texts),
    }),
  ),
  response: message(object({ removed: texts, reclaimedBytes: number })),
});

export const renameContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/rename',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Rename a container. One of an application can only be renamed on a single node. `release` has no effect',
  parameters: { name: text, to: text, release: optional(flag) },
  response: message(object({})),
});

export const updateContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/update',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Change the limits and the restart policy of a container in place, by the keys of a compose ' +
    'file. Keys that are missing stay as they are',
  parameters: { name: text },
  body: message(containerUpdateShape),
  response: message(object({})),
});

export const attachToContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/attach',
  permission: 'change',
  runsOn: 'manager',
  summary:
    'Connect to the input and output of a container. Data and the exit code are sent as frames ' +
    '(src/wire/frames.ts). If it is not running, `isStarted` starts it, and `isWaiting` waits for its start',
  parameters: { name: text },
  body: message(object({ isStarted: optional(flag), isWaiting: optional(flag) })),
  response: connection('flotilla'),
});

const pathFacts = named(
  'PathFacts',
  'A path in a container, with links resolved, also if nothing is there.',
  object({
    kind: oneOf('file', 'dir', 'symlink', 'other', 'missing'),
    sizeBytes: number,
    mode: optional(number),
    modifiedMs: optional(number),
    path: text,
  }),
);

export const statInContainer = operation({
  method: 'GET',
  path: '/v1/containers/{name}/path',
  permission: 'change',
  runsOn: 'containerNode',
  summary: 'Show what a path in a container is',
  parameters: { name: text, path: text, follow: optional(flag) },
  response: message(pathFacts),
});

export const listFileChanges = operation({
  method: 'GET',
  path: '/v1/containers/{name}/changes',
  permission: 'read',
  runsOn: 'containerNode',
  summary: 'List the files that differ between a container and its image',
  parameters: { name: text },
  response: events(
    named(
      'FileChange',
      'A file or directory that a container has added, changed or deleted.',
      object({ kind: oneOf('added', 'changed', 'deleted'), path: text }),
    ),
  ),
});

export const copyFromContainer = operation({
  method: 'GET',
  path: '/v1/containers/{name}/archive',
  permission: 'change',
  runsOn: 'containerNode',
  summary:
    'Read a file or directory of a container as a tar archive with one entry, called `as`. Without ' +
    '`follow`, a link is copied as a link',
  parameters: { name: text, path: text, as: text, follow: optional(flag) },
  response: bytes('application/x-tar'),
});

export const exportContainer = operation({
  method: 'GET',
  path: '/v1/containers/{name}/export',
  permission: 'change',
  runsOn: 'containerNode',
  summary: "Read a container's file system as a tar archive, without its volumes and other mounts",
  parameters: { name: text },
  response: bytes('application/x-tar'),
});

export const commitContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/commit',
  permission: 'change',
  runsOn: 'containerNode',
  summary:
    'Create an image from a container, which is paused meanwhile unless `pause` is false. `changes`: ' +
    "Dockerfile instructions that don't change files",
  parameters: { name: text },
  body: message(
    object({
      reference: optional(text),
      author: optional(text),
      comment: optional(text),
      changes: optional(texts),
      pause: optional(flag),
      /** Replace those of the container, before `changes`; variables, labels, ports and volumes are added. */
      settings: optional(object(inspectedImageConfig)),
    }),
  ),
  response: message(object({ id: text })),
});

export const copyToContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/archive',
  permission: 'change',
  runsOn: 'containerNode',
  summary:
    'Unpack a tar archive into an existing directory of a container. With `asUser`, the files belong to its user',
  parameters: { name: text, path: text, asUser: optional(flag) },
  body: bytes('application/x-tar'),
  response: message(object({})),
});

export const execInContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/exec',
  permission: 'change',
  runsOn: 'containerNode',
  summary:
    'Run a command in a container. Its input, output and exit code are sent as frames (src/wire/frames.ts)',
  parameters: { name: text },
  body: message(
    named(
      'ExecRequest',
      'The command. With `detach`, the connection ends once it is running.',
      object({
        argv: texts,
        environment: optional(mapOf(text)),
        user: optional(nullable(text)),
        workingDir: optional(nullable(text)),
        tty: optional(flag),
        stdin: optional(flag),
        privileged: optional(flag),
        detach: optional(flag),
      }),
    ),
  ),
  response: connection('flotilla'),
});
