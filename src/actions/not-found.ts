import { AppError } from '../base/app-error.ts';
import { noSuch } from '../base/error-fact.ts';

const kinds = {
  container: { code: 'DAEMON_CONTAINER_NOT_FOUND', hint: 'flotilla ps -a lists all containers' },
  image: { code: 'DAEMON_IMAGE_NOT_FOUND', hint: 'flotilla images lists the local images' },
  network: { code: 'DAEMON_NETWORK_NOT_FOUND', hint: 'flotilla network ls lists the networks' },
  volume: { code: 'DAEMON_VOLUME_NOT_FOUND', hint: 'flotilla volume ls lists the volumes' },
} as const;

/** NOTE: also the error for an object of another application, so that a user can't tell whether that exists. */
export function notFound(
  kind: 'container' | 'image' | 'network' | 'volume',
  reference: string,
): AppError {
  return new AppError({ ...kinds[kind], ...noSuch(kind, reference) });
}

export function ambiguousContainer(reference: string): AppError {
  return new AppError({
    ...kinds.container,
    message: `${reference} matches the IDs of several containers`,
  });
}

export function serviceNotFound(projectName: string, serviceName: string): AppError {
  return new AppError({
    code: 'CLUSTER_SERVICE_NOT_FOUND',
    message: `${projectName} has no such service: ${serviceName}`,
    hint: 'flotilla service ls',
  });
}
