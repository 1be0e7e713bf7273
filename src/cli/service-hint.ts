import { listContainers } from '../api/containers.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import type { ApiClient } from './context.ts';

/** If a service was named instead of a container, the error gets a hint with the `compose` command for it. */
export async function withServiceHint(
  error: unknown,
  client: ApiClient,
  { command, name }: { readonly command: string; readonly name: string },
): Promise<unknown> {
  if (!isAppError(error, 'DAEMON_CONTAINER_NOT_FOUND')) return error;
  const containers = await client.call(listContainers, { all: true });
  const project = containers.find((one) => one.serviceName === name)?.projectName ?? null;
  if (project === null) return error;
  const hint = `${name} is a service of ${project}: flotilla compose -p ${project} ${command} ${name}`;
  return new AppError({ ...error.toJSON(), hint });
}
