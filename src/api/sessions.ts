import {
  flag,
  integer,
  integerFrom,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  struct,
  text,
  type ValueOf,
  variants,
} from '../base/shape.ts';
import type { ContainerCounters } from '../model/container.ts';
import { connection, events, message, operation } from './operation.ts';

// For clients that prepare, start and watch a process in separate calls, as those of Docker do.

const size = { columns: integerFrom(0, 65_535), rows: integerFrom(0, 65_535) };
const ofExec = { name: text, exec: text };

export type PreparedExec = ValueOf<typeof preparedExec>;
const preparedExec = named(
  'PreparedExec',
  'A command. `stdout`, `stderr` and `detachKeys` are kept for the client that starts it.',
  object({
    argv: listOf(text),
    environment: optional(mapOf(text)),
    user: optional(text),
    workingDir: optional(text),
    tty: optional(flag),
    privileged: optional(flag),
    stdin: optional(flag),
    stdout: optional(flag),
    stderr: optional(flag),
    detachKeys: optional(text),
    size: optional(object(size)),
  }),
);

/** The ID of a prepared command starts like that of its container, so that any node can find it. */
export function containerOfExec(id: string): string {
  return id.slice(0, 32);
}

export const createExec = operation({
  method: 'POST',
  path: '/v1/containers/{name}/execs',
  permission: 'change',
  runsOn: 'containerNode',
  summary:
    'Prepare a command in a running container. It is forgotten ten minutes later, or after its end',
  parameters: { name: text },
  body: message(preparedExec),
  response: message(object({ id: text })),
});

export const startExec = operation({
  method: 'POST',
  path: '/v1/containers/{name}/execs/{exec}/start',
  permission: 'change',
  runsOn: 'containerNode',
  summary:
    'Run a prepared command, with frames as for `exec`. It keeps running if the client disconnects. With ' +
    '`detach`, the connection ends at once',
  parameters: { ...ofExec, detach: optional(flag) },
  response: connection('flotilla'),
});

export const inspectExec = operation({
  method: 'GET',
  path: '/v1/containers/{name}/execs/{exec}',
  permission: 'read',
  runsOn: 'containerNode',
  summary: 'Show a prepared command, without its variables',
  parameters: ofExec,
  response: message(
    object({
      containerId: text,
      request: preparedExec,
      state: oneOf('created', 'running', 'exited'),
      pid: nullable(integer),
      exitCode: nullable(integer),
    }),
  ),
});

export const resizeExec = operation({
  method: 'POST',
  path: '/v1/containers/{name}/execs/{exec}/resize',
  isQuery: true,
  permission: 'change',
  runsOn: 'containerNode',
  summary: 'Set the size of the terminal of a prepared command',
  parameters: { ...ofExec, ...size },
  response: message(object({})),
});

export const resizeContainer = operation({
  method: 'POST',
  path: '/v1/containers/{name}/resize',
  isQuery: true,
  permission: 'change',
  runsOn: 'containerNode',
  summary: 'Set the size of the terminal of a running container',
  parameters: { name: text, ...size },
  response: message(object({})),
});

export const watchContainer = operation({
  method: 'GET',
  path: '/v1/containers/{name}/watch',
  permission: 'read',
  runsOn: 'containerNode',
  summary:
    'Wait until a container is not running (`stopped`), exits next, or is removed. Nothing that happens after ' +
    '`watching` is missed',
  parameters: { name: text, until: oneOf('stopped', 'exited', 'removed') },
  response: events(
    variants('kind', {
      watching: object({ kind: oneOf('watching') }),
      ended: object({ kind: oneOf('ended'), exitCode: integer }),
    }),
  ),
});

const traffic = object({ bytes: number, packets: number, errors: number, dropped: number });

export const readContainerCounters = operation({
  method: 'GET',
  path: '/v1/containers/{name}/counters',
  permission: 'read',
  runsOn: 'containerNode',
  summary: "The kernel's counters for a container; null if it is not running",
  parameters: { name: text },
  response: message(
    object({
      counters: nullable(
        struct<ContainerCounters>({
          timeMs: number,
          cpu: object({
            totalNs: number,
            userNs: number,
            kernelNs: number,
            periods: number,
            throttledPeriods: number,
            throttledNs: number,
            machineNs: number,
            count: integer,
          }),
          memory: object({ usedBytes: number, limitBytes: number, details: mapOf(number) }),
          processes: integer,
          processesMax: nullable(integer),
          disks: listOf(
            object({ major: integer, minor: integer, readBytes: number, writtenBytes: number }),
          ),
          links: mapOf(object({ received: traffic, sent: traffic })),
        }),
      ),
    }),
  ),
});
