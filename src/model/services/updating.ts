import type { ServiceObject } from '../objects.ts';

/** The names of the services whose update is in progress. */
export function updatingOf(services: readonly ServiceObject[]): string[] {
  return services.filter((one) => one.update?.state === 'updating').map((one) => one.name);
}
