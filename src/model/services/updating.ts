import type { ServiceObject } from '../objects.ts';

/** The names of the services whose update is in progress, and is not held for a failed dependency. */
export function updatingOf(services: readonly ServiceObject[]): string[] {
  return services
    .filter((one) => one.update?.state === 'updating' && one.failedDependency == null)
    .map((one) => one.name);
}
