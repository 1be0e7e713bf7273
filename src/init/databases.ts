import type { WantedDatabase } from '../model/app-options.ts';
import { type DatabaseKind, databaseNames } from '../model/revisions/override.ts';
import { fill, keyOf } from './template.ts';

/** The compose files that add a database, and connect services to it. */
export function databaseFiles({ kind, variable }: WantedDatabase, clients: readonly string[]): string[] {
  const names = databaseNames[kind];
  const values = { variable: variable ?? names.variable, url: urls[kind], server: names.service };
  return [
    ...clients.map((one) => fill('client.yaml', { ...values, service: keyOf(one) })),
    fill(`${kind}.yaml`),
  ];
}

const urls: Readonly<Record<DatabaseKind, string>> = {
  postgres: 'postgresql://app:${DB_PASSWORD:?}@db:5432/app',
  mariadb: 'mysql://app:${DB_PASSWORD:?}@db:3306/app',
  redis: 'redis://default:${REDIS_PASSWORD:?}@redis:6379',
};
