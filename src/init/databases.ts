import type { DatabaseKind } from '../model/revisions/override.ts';
import { fill } from './template.ts';

/** A compose file that adds a database, and connects a service to it. */
export function databaseFile(kind: DatabaseKind, service: string): string {
  return fill(`${kind}.yaml`, {
    service: /^[a-z][\w.-]*$/i.test(service) ? service : JSON.stringify(service),
  });
}
