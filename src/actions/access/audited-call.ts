import { listProjectBackups } from '../../api/app-backups.ts';
import { sendBuildContext } from '../../api/builds.ts';
import { inspectContainer, statInContainer } from '../../api/containers.ts';
import { listTrafficProblems } from '../../api/networks.ts';
import type { Operation } from '../../api/operation.ts';
import { operations } from '../../api/operations.ts';
import { rollbackCode } from '../../api/projects.ts';
import { resizeContainer, resizeExec } from '../../api/sessions.ts';
import { listVolumeSnapshots } from '../../api/storage.ts';
import { isAppError } from '../../base/app-error.ts';
import { isRecord, type JsonRecord } from '../../base/record.ts';
import { type AuditEntry, refusalCodes, unnamed } from '../../model/access/audit.ts';
import type { Principal } from '../../model/access/user.ts';
import { isStandalone } from '../../model/standalone.ts';
import { parseAccessToken } from '../../trust/access-token.ts';
import type { Input } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { NodeParts } from '../context.ts';
import { listVariables, readVariables } from '../../api/revisions.ts';
import { deploySource } from '../../api/sources.ts';

type Parts = Pick<NodeParts, 'audit' | 'clock' | 'queries'>;

/** Steps of other calls, which have their own entries, and lists that a page reads whenever it is opened. */
const minor: readonly Operation[] = [
  sendBuildContext,
  statInContainer,
  listTrafficProblems,
  resizeContainer,
  resizeExec,
  listVariables,
  readVariables,
  listProjectBackups,
  listVolumeSnapshots,
];
const startedAfterMs = 1_000;

/** Whether a call is recorded even if it is not refused. */
export function isAudited(operation: Operation): boolean {
  const { permission, method } = operation;
  return (
    (permission === 'change' || (permission === 'admin' && method !== 'GET')) &&
    !minor.includes(operation)
  );
}

/** The entry of one call in the audit log, filled in as the dispatcher learns more. */
export class AuditedCall {
  readonly #parts: Parts;
  readonly #operation: Operation;
  readonly #caller: Caller;
  /** null: the token is not valid, or has not been checked. */
  user: Principal | null = null;
  input: Input = {};
  /** What the rule has found out about the object of the call. */
  found: { readonly project?: string | undefined; readonly isRefused?: boolean } = {};
  #state: 'checking' | 'running' | 'started' | 'ended' = 'checking';
  #cancel = (): void => undefined;

  constructor(parts: Parts, operation: Operation, caller: Caller) {
    this.#parts = parts;
    this.#operation = operation;
    this.#caller = caller;
  }

  /** A long change is recorded before its end, which this node may not live to see. */
  begin(): void {
    this.#state = 'running';
    if (this.#isAudited())
      this.#cancel = this.#parts.clock.after(startedAfterMs, () => this.leave(), true);
  }

  /** The change continues without its client. */
  leave(): void {
    if (this.#state !== 'running') return;
    this.#state = 'started';
    if (this.#isAudited()) this.#note('started');
  }

  succeed(): void {
    if (this.#end() && this.#isAudited()) this.#note('done');
  }

  fail(error: unknown): void {
    const refusal = refusalIn(error);
    if (refusal === undefined && this.#caller.signal.aborted && this.#state !== 'checking')
      return this.leave();
    if (!this.#end()) return;
    if (refusal !== undefined) this.#note('refused', refusal.message);
    else if (this.found.isRefused === true) this.#note('refused', "it is not of the user's projects");
    // NOTE: other messages may quote the request.
    else if (this.#isAudited()) this.#note('failed', isAppError(error) ? error.code : 'BASE_INTERNAL');
  }

  /** Adds a second entry to that of a connection, if the error is a refusal. */
  refuseLater(error: unknown): void {
    const refusal = refusalIn(error);
    if (refusal !== undefined) this.#note('refused', refusal.message);
  }

  /** Another node records it. */
  drop(): void {
    this.#end();
  }

  /** The editor checks its text at every pause in typing. */
  #isAudited(): boolean {
    return isAudited(this.#operation) && modeOf(this.#operation, this.input) !== 'check';
  }

  #end(): boolean {
    const isOpen = this.#state !== 'ended';
    this.#cancel();
    this.#state = 'ended';
    return isOpen;
  }

  #note(outcome: AuditEntry['outcome'], reason?: string): void {
    const { audit, queries } = this.#parts;
    const { token, peer, address = 'socket', nodeId } = this.#caller;
    const subject = subjectOf(this.input);
    const task = isOfContainer(this.#operation) ? taskOf(queries, subject.target ?? '') : undefined;
    audit.note({
      user: this.user?.name ?? unnamed.unknown,
      token: token === null ? undefined : parseAccessToken(token)?.id,
      from: address,
      node: peer === null ? undefined : (queries.get('node', nodeId)?.hostname ?? nodeId),
      action: modeOf(this.#operation, this.input) === 'plan' ? 'plan source' : actionOf(this.#operation),
      project:
        this.found.project ??
        subject.project ??
        (task === undefined || isStandalone(task.projectName) ? undefined : task.projectName),
      target: task?.containerName ?? subject.target,
      outcome,
      detail: reason ?? subject.detail,
    });
  }
}

function modeOf(operation: Operation, { body }: Input): unknown {
  if (!isRecord(body)) return undefined;
  if (operation === deploySource) return body['mode'];
  // The dialog of the web UI tries a rollback when it opens.
  const redeploy = isRecord(body['deployment']) ? body['deployment']['redeploy'] : undefined;
  const isRollback = operation === rollbackCode || (isRecord(redeploy) && 'restores' in redeploy);
  return isRollback && body['dryRun'] === true ? 'plan' : undefined;
}

function refusalIn(error: unknown): { readonly message: string } | undefined {
  const known = isAppError(error) ? [...error.reasons, error] : [];
  return known.find((one) => refusalCodes.includes(one.code));
}

function isOfContainer({ path }: Operation): boolean {
  return path.startsWith(inspectContainer.path);
}

function taskOf(queries: Parts['queries'], reference: string) {
  return (
    queries.taskOfContainer(reference) ??
    queries.all('task').find((one) => one.containerName === reference)
  );
}

/** `execInContainer` is `exec in container`. */
export function actionOf(operation: Operation): string {
  const found = Object.values(operations)
    .flatMap(Object.entries)
    .find(([, one]) => one === operation);
  return found?.[0].replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`) ?? operation.path;
}

/** Only names: of a command, the program. NOTE: the input of a refused call has not been checked. */
function subjectOf(input: Input): Pick<AuditEntry, 'project' | 'target' | 'detail'> {
  const body = isRecord(input['body']) ? input['body'] : {};
  const first = (from: JsonRecord, keys: readonly string[]): string | undefined =>
    keys
      .map((key) => [from[key]].flat().filter((one) => typeof one === 'string'))
      .find((texts) => texts.length > 0)
      ?.join(', ');
  const [program] = Array.isArray(body['argv']) ? body['argv'] : [];
  const id = typeof input['id'] === 'string' && input['id'].length <= 12 ? input['id'] : undefined;
  const container = isRecord(body['container']) ? body['container'] : {};
  const role = first(body, ['role']);
  const [added, removed] = [first(body, ['addedProjects']), first(body, ['removedProjects'])];
  const projects = [
    body['projects'] === null && role !== 'admin' ? 'all projects' : first(body, ['projects']),
    added && `added ${added}`,
    removed && `removed ${removed}`,
  ]
    .filter(Boolean)
    .join('; ');
  const exception = 'pattern' in input ? first(input, ['id']) : first(body, ['id']);
  return {
    project: first(input, ['project']),
    target:
      first(input, ['name', 'service', 'node', 'names', 'pattern']) ??
      first(body, ['name', 'names', 'services', 'references', 'pattern']) ??
      first(container, ['name']) ??
      id,
    detail:
      typeof program === 'string'
        ? program.split(/\s/)[0]
        : (first(input, ['path', 'target', 'permits']) ??
          ([role, projects, exception].filter(Boolean).join(': ') || undefined)),
  };
}
