import { AppError } from '../base/app-error.ts';
import type { ErrorCode } from '../base/error-codes.ts';
import { withoutServiceName } from '../model/released-texts.ts';
import { dockerWordsOf } from './error-words.ts';

export type Statuses = Readonly<Partial<Record<ErrorCode, number>>>;

/**
 * Other codes are 404 if they end in `_NOT_FOUND`, 409 if they end in `_IN_USE`, and otherwise depend on the module.
 */
const statuses: Statuses = {
  BASE_LIMIT: 400,
  CLUSTER_DEPENDENCY_FAILED: 500,
  CLUSTER_OVERRULED: 409,
  CLUSTER_POOL_EXHAUSTED: 500,
  CLUSTER_SERVICE_RUNNING: 409,
  CLUSTER_TASK_FAILED: 500,
  CLUSTER_VERSION_OUTDATED: 409,
  DAEMON_BAD_REQUEST: 400,
  DAEMON_CONTAINER_OF_SERVICE: 409,
  DAEMON_IMAGE_NOT_SCANNED: 403,
  DAEMON_IMAGE_UNSIGNED: 403,
  DAEMON_IMAGE_VULNERABLE: 403,
  DAEMON_IN_CLUSTER: 503,
  DAEMON_LOCKED: 503,
  DAEMON_NODE_UNREACHABLE: 503,
  DAEMON_NOT_ADMITTED: 403,
  DAEMON_NOT_IN_CLUSTER: 503,
  DAEMON_NEEDS_ROOT: 400,
  DAEMON_NOT_MANAGER: 503,
  DAEMON_NOT_PERMITTED: 403,
  DAEMON_TOKEN_UNCHECKED: 503,
  DAEMON_UNKNOWN_KEY: 400,
  DOCKER_CONFLICT: 409,
  ENGINE_ARCHIVE_INVALID: 400,
  ENGINE_COMMAND_NOT_FOUND: 400,
  ENGINE_CONTAINER_NAME: 409,
  ENGINE_CONTAINER_NOT_RUNNING: 409,
  ENGINE_CONTAINER_PAUSED: 409,
  ENGINE_CONTAINER_RUNNING: 409,
  ENGINE_CONTAINER_SPEC: 400,
  ENGINE_CONTAINER_UNKNOWN: 404,
  ENGINE_IMAGE_MISSING: 404,
  ENGINE_IMAGE_NAME: 400,
  ENGINE_LOGIN_REFUSED: 401,
  ENGINE_MOUNT_SOURCE: 400,
  ENGINE_NAMESPACE: 409,
  ENGINE_PATH_MISSING: 404,
  ENGINE_UNSUPPORTED: 400,
  ENGINE_USER_UNKNOWN: 400,
  ENGINE_VOLUME_NAME: 400,
  MANAGER_NO_LEADER: 503,
  MANAGER_NO_QUORUM: 503,
  MANAGER_STORE_UNAVAILABLE: 503,
  MANAGER_OBJECT_TOO_LARGE: 413,
  WIRE_BAD_JSON: 400,
  WIRE_BODY_TOO_LARGE: 413,
  WIRE_NO_ROUTE: 400,
};

/** `own`: where a route differs from the others. */
export function statusOf({ code }: AppError, own: Statuses = {}): number {
  const listed = own[code] ?? statuses[code];
  if (listed !== undefined) return listed;
  if (code.endsWith('_NOT_FOUND')) return 404;
  if (code.endsWith('_IN_USE')) return 409;
  return /^(?:DOCKER|DOCKERFILE|CLUSTER|SPEC)_/.test(code) ? 400 : 500;
}

/** Docker's errors have only one text, so the hint is part of it. */
export function messageOf(error: AppError): string {
  const words = dockerWordsOf(error);
  // NOTE: the command `docker` chooses its exit code by these words.
  if (error.code === 'ENGINE_COMMAND_NOT_FOUND')
    return error.fact === undefined ? `${words}: executable file not found` : words;
  // Clients compare the whole text of these.
  const isWhole = error.fact?.kind === 'no-such' || error.fact?.kind === 'not-pulled';
  return isWhole || error.hint === undefined ? words : `${words} (hint: ${error.hint})`;
}

/** For a request about one container: its client knows of no service. */
export function withoutService(error: unknown): never {
  if (!(error instanceof AppError)) throw error;
  const { code, message, hint, fact } = error;
  throw new AppError({ code, message: withoutServiceName(message), hint, fact, cause: error });
}

/** Puts Docker's words for a command that has failed before the reason, as in `cannot kill container: web: …`. */
export function prefixed(
  prefix: string,
  isDue: (error: AppError) => boolean = () => true,
): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof AppError) || !isDue(error)) throw error;
    const message = `${prefix}: ${messageOf(error)}`;
    throw new AppError({ code: error.code, message, cause: error });
  };
}

/** The last line of a stream of JSON messages that has failed. */
export function errorLineOf(error: AppError): object {
  const message = messageOf(error);
  return { errorDetail: { message }, error: message };
}

export function badRequest(message: string, hint?: string): AppError {
  return new AppError({ code: 'DOCKER_BAD_REQUEST', message, hint });
}

export function conflict(message: string, hint?: string): AppError {
  return new AppError({ code: 'DOCKER_CONFLICT', message, hint });
}

export function notFound(message: string): AppError {
  return new AppError({ code: 'DOCKER_NOT_FOUND', message });
}

/** `name`: the path of a setting, as in `HostConfig.CgroupParent`, or a parameter. */
export function unsupported(name: string, hint?: string): AppError {
  return new AppError({
    code: 'DOCKER_UNSUPPORTED',
    message: `${name} is not supported by Flotilla`,
    hint,
  });
}
