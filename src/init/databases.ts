import type { WantedDatabase } from '../model/app-options.ts';
import { type DatabaseKind, databaseNames } from '../model/revisions/override.ts';
import { fill, keyOf } from './template.ts';

/** The compose files that add a database, and connect services to it. */
export function databaseFiles({ kind, variable }: WantedDatabase, clients: readonly string[]): string[] {
  const names = databaseNames[kind];
  const values = {
    variable: variable ?? names.variable,
    url: databaseNames[kind].url,
    server: names.service,
  };
  return [
    ...clients.map((one) => fill('client.yaml', { ...values, service: keyOf(one) })),
    fill(`${kind}.yaml`),
  ];
}

/** The compose files that give services the URL of a database in one more variable. */
export function variableFiles(
  kind: DatabaseKind,
  variable: string,
  clients: readonly string[],
): string[] {
  return clients.map(
    (one) =>
      `services:\n  ${keyOf(one)}:\n    environment:\n      ${variable}: ${databaseNames[kind].url}\n`,
  );
}

/**
 * The values for variables that name the parts of a database's URL, such as DB_HOST. `read`: the variables of the
 * sources. `given`: those that have a value. A given host may be another server, which must not get the password.
 */
export function urlParts(
  kind: DatabaseKind,
  { read, given }: { readonly read: readonly string[]; readonly given: readonly string[] },
): [name: string, value: string][] {
  const [, user, password, host, port, name] =
    /\/\/(\w+):(.*)@(\w+):(\d+)\/?(\w+)?/.exec(databaseNames[kind].url) ?? [];
  const parts = [
    [/^(?:HOST|HOSTNAME|SERVER)$/, host],
    [/^PORT$/, port],
    [/^USER(?:_?NAME)?$/, user],
    [/^(?:PASS|PASSWORD|PWD)$/, password?.replace('?', '-')],
    [/^(?:NAME|DB|DATABASE)$/, name],
  ] as const;
  const valueOf = (variable: string): string | undefined =>
    parts.find(([part]) => part.test(variable.split(databaseNames[kind].prefix)[1] ?? ''))?.[1];
  if (given.some((one) => valueOf(one) === host)) return [];
  // PostgreSQL's clients read these by themselves.
  return [...new Set(['PGHOST', 'PGUSER', 'PGDATABASE', 'PGPASSWORD', ...read])].flatMap((one) => {
    const value = valueOf(one);
    return value === undefined || given.includes(one) ? [] : [[one, value]];
  });
}
