import type { Clock } from '../base/clock.ts';
import type { Engine } from '../engine/engine.ts';
import { addedDatabaseOf } from '../model/data/added-database.ts';
import { databaseNamed } from '../model/data/databases.ts';
import { localhostFix } from '../model/ingress/closed-port.ts';
import { isRouted } from '../model/ingress/routes.ts';
import type { TaskStatus } from '../model/task-object.ts';
import type { TaskEvidence } from '../model/service-update.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { awaitedRestartsMax } from '../cluster/restart.ts';

/** Node.js prints the reason of a missing module 18 lines before the end. */
export const evidenceLinesMax = 20;
/** More lines are read than shown, because the stack frames of libraries are left out. */
export const readLinesMax = 100;
const libraryFrame = /^\s+at .*(?:\/node_modules\/|\bnode:).*[^{]$/;
// oxlint-disable-next-line no-control-regex
const colourCode = /\u001b\[[\d;]*m/g;
const lineLengthMax = 300;
/** An update replaces a few containers at a time, but those of a new service may all fail at once. */
const slotsMax = 10;
/** How often the health check of a starting database is looked at. Its failures cause no event. */
const lookMs = 5_000;

/**
 * Reads the output of a container before its failure is reported, because the manager may then remove the
 * container.
 */
export class EvidenceReader {
  readonly #containers: Engine['containers'];
  readonly #clock: Clock;
  readonly #onRead: () => void;
  #cancelLook: () => void = () => undefined;
  /** The failure whose output is being read. */
  #reading: string | null = null;
  #known: { readonly failure: string; readonly evidence: TaskEvidence } | null = null;

  /** `onRead`: the status can be reported now. */
  constructor(containers: Engine['containers'], clock: Clock, onRead: () => void) {
    this.#containers = containers;
    this.#clock = clock;
    this.#onRead = onRead;
  }

  /** The status with the output of the last failure; null if that is still being read. */
  addTo(assigned: AssignedTask, status: TaskStatus): TaskStatus | null {
    const failure = failureKey(assigned, status) ?? this.#rejectedLogin(assigned, status);
    if (failure === null || failure === this.#known?.failure) {
      // A container that keeps exiting may have been started again when it is judged.
      const { evidence } = this.#known ?? {};
      return evidence === undefined ? status : { ...status, evidence };
    }
    if (failure !== this.#reading) this.#read(assigned.task.containerId, failure);
    return null;
  }

  stop(): void {
    this.#reading = null;
    this.#cancelLook();
  }

  /** An added database that rejects the login of its health check has failed, although its start period goes on. */
  #rejectedLogin({ task, spec }: AssignedTask, { state, health, startedMs }: TaskStatus): string | null {
    this.#cancelLook();
    const added = spec && addedDatabaseOf(task.serviceName, spec);
    const login = databaseNamed(added?.kind ?? '')?.login;
    if (login === undefined || state !== 'running') return null;
    if (health === 'healthy' && this.#known?.evidence.health != null) this.#known = null;
    if (health !== 'starting') return null;
    const output = this.#containers.get(task.containerId)?.healthLog.at(-1)?.output ?? '';
    if (login.rejection.test(output)) return `${startedMs} rejected`;
    this.#cancelLook = this.#clock.after(lookMs, this.#onRead, true);
    return null;
  }

  #read(containerId: string, failure: string): void {
    this.#reading = failure;
    void failureEvidence(this.#containers, containerId).then((evidence) => {
      if (this.#reading !== failure) return;
      this.#known = { failure, evidence };
      this.#reading = null;
      this.#onRead();
    });
  }
}

/**
 * Identifies the current failure of a container that a deployment may wait for; null if it hasn't failed. The
 * container may be removed before anybody can inspect it, so its output is reported with the failure.
 */
function failureKey({ task, service, spec }: AssignedTask, status: TaskStatus): string | null {
  const isOfInterest =
    task.rollout !== undefined || (service.run === undefined && task.slot <= slotsMax);
  if (!isOfInterest || task.desired !== 'running') return null;
  const { state, health, exitCode, startedMs, restarts, closedPort } = status;
  // A service with a route is no job, so it must not end with 0 either.
  const hasCrashed =
    (state === 'exited' || state === 'restarting') &&
    (exitCode !== 0 || (spec !== null && isRouted({ ...service, spec })));
  // A server that exits with 0 again and again fails a deployment, too.
  const keepsExiting = state === 'restarting' && restarts <= awaitedRestartsMax;
  const hasFailed =
    hasCrashed || keepsExiting || health === 'unhealthy' || closedPort?.isOverdue === true;
  return hasFailed ? `${startedMs} ${state} ${health}` : null;
}

/** Without what a terminal would overwrite, such as curl's progress. */
function shownText(output: string): string {
  return output.trim().replaceAll(/[^\n]*\r(?!\n)/g, '');
}

/**
 * The last lines of a container's output, and the output of its last failed health check. Unreadable logs are
 * omitted.
 */
export async function failureEvidence(
  containers: Engine['containers'],
  containerId: string,
): Promise<TaskEvidence> {
  const probe = containers.get(containerId)?.healthLog.findLast((one) => one.exitCode !== 0);
  const log: string[] = [];
  try {
    const options = { follow: false, tailLines: readLinesMax, sinceMs: null, untilMs: null };
    for await (const { text } of containers.logs(containerId, options)) log.push(shownLine(text));
  } catch {
    // The container has been removed.
  }
  return evidenceOf(
    log,
    probe === undefined ? '' : probe.output.trimEnd() + otherPorts(containers, containerId),
  );
}

/** Names the ports of a container that listens only on localhost, or on none of those that its image exposes. */
function otherPorts(containers: Engine['containers'], containerId: string): string {
  const exposed = containers.get(containerId)?.exposedPorts ?? [];
  if (exposed.length === 0) return '';
  const { open, local } = containers.listeningPorts(containerId);
  const isExposed = (port: number): boolean => exposed.includes(`${port}/tcp`);
  if (open.some(isExposed)) return '';
  const hidden = local.find(isExposed);
  if (hidden !== undefined) return `; ${localhostFix('the server', hidden)}`;
  return open.length === 0 ? '' : `; the container listens on ${open.join(', ')}`;
}

export function shownLine(text: string): string {
  return text.replaceAll(colourCode, '').trimEnd().slice(0, lineLengthMax);
}

/** In: lines from `shownLine`, and the output of the last failed health check. */
export function evidenceOf(log: readonly string[], probeOutput: string): TaskEvidence {
  const health = shownText(probeOutput).slice(-lineLengthMax);
  const shown = log.length > evidenceLinesMax ? log.filter((one) => !libraryFrame.test(one)) : log;
  return { log: shown.slice(-evidenceLinesMax), health: health === '' ? null : health };
}
