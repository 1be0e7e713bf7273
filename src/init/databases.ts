import type { DatabaseKind } from '../model/revisions/override.ts';
import { fill } from './template.ts';

/** The names that the template of each database takes. */
export const databaseNames: Readonly<
  Record<DatabaseKind, Record<'service' | 'volume' | 'variable', string>>
> = {
  postgres: { service: 'db', volume: 'db-data', variable: 'DATABASE_URL' },
  mariadb: { service: 'db', volume: 'db-data', variable: 'DATABASE_URL' },
  redis: { service: 'redis', volume: 'redis-data', variable: 'REDIS_URL' },
};

/** A compose file that adds a database, and connects a service to it. */
export function databaseFile(kind: DatabaseKind, service: string): string {
  return fill(`${kind}.yaml`, {
    service: /^[a-z][\w.-]*$/i.test(service) ? service : JSON.stringify(service),
  });
}
