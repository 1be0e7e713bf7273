import {
  integer,
  listOf,
  mapOf,
  nullable,
  object,
  oneOf,
  optional,
  text,
  textLike,
  type ValueOf,
  variants,
} from '../../base/shape.ts';
import { type Collection, collection } from '../record.ts';

/** By application: a compose file that every deployment merges last. Loaders trust it, so only admins write it. */
export const overrideRecords: Collection<{ readonly text: string }> = collection(
  'overrides',
  object({ text }),
);

/** The name of that file in errors and in revisions. It is on no disk. */
export const overridePath = '/flotilla/override.yaml';

export const overrideCharsMax: number = 64 * 1024;

/** The commands that change the file by hand. They begin with its present text, which other commands write to. */
export function overrideEditSteps(project: string): string {
  return (
    `flotilla override show -p ${project} > override.yaml, edit that file, ` +
    `and then flotilla override set -p ${project} override.yaml`
  );
}

export const databaseKinds = ['postgres', 'mariadb', 'redis'] as const;
export type DatabaseKind = (typeof databaseKinds)[number];

/** The names that the template of each database takes. `prefix` begins the variables for the parts of its URL. */
export const databaseNames: Readonly<
  Record<
    DatabaseKind,
    Record<'title' | 'service' | 'volume' | 'variable' | 'url', string> & { prefix: RegExp }
  >
> = {
  postgres: {
    title: 'PostgreSQL',
    service: 'db',
    volume: 'db-data',
    variable: 'DATABASE_URL',
    url: 'postgresql://app:${DB_PASSWORD:?}@db:5432/app',
    prefix: /^(?:DB|DATABASE|POSTGRES(?:QL)?|PG)_?/,
  },
  mariadb: {
    title: 'MariaDB',
    service: 'db',
    volume: 'db-data',
    variable: 'DATABASE_URL',
    url: 'mysql://app:${DB_PASSWORD:?}@db:3306/app',
    prefix: /^(?:DB|DATABASE|MYSQL|MARIADB)_?/,
  },
  redis: {
    title: 'Redis',
    service: 'redis',
    volume: 'redis-data',
    variable: 'REDIS_URL',
    url: 'redis://default:${REDIS_PASSWORD:?}@redis:6379',
    prefix: /^REDIS_?/,
  },
};

/** Whether it is the one database that an application finds in DATABASE_URL. */
export function isMainDatabase({ kind }: { readonly kind: DatabaseKind }): boolean {
  return databaseNames[kind].variable === 'DATABASE_URL';
}

export type OverrideEdit = ValueOf<typeof overrideEdit>;
export const overrideEdit = variants('kind', {
  replace: object({ kind: oneOf('replace'), text }),
  'add-route': object({
    kind: oneOf('add-route'),
    host: text,
    service: optional(text),
    port: optional(integer),
  }),
  'add-database': object({
    kind: oneOf('add-database'),
    database: oneOf(...databaseKinds),
    service: optional(text),
  }),
  'set-database-image': object({
    kind: oneOf('set-database-image'),
    database: oneOf(...databaseKinds),
    image: text,
  }),
  'add-volume': object({ kind: oneOf('add-volume'), paths: listOf(text), service: optional(text) }),
  /** `keys`: those of `x-standby` to change; null removes it. */
  'set-standby': object({ kind: oneOf('set-standby'), keys: nullable(mapOf(text)) }),
  'remove-route': object({ kind: oneOf('remove-route'), host: text }),
  'remove-database': object({ kind: oneOf('remove-database'), database: oneOf(...databaseKinds) }),
});

const composeName = textLike('the name of a service or a network', /^[\w.-]{1,255}$/);

/** A database or a volume for the override file, with all that depends on the application's files. */
export type OverrideAddition = ValueOf<typeof overrideAddition>;
export const overrideAddition = variants('kind', {
  database: object({
    kind: oneOf('database'),
    database: oneOf(...databaseKinds),
    variable: optional(textLike('the name of a variable', /^[A-Za-z_]\w*$/)),
    clients: listOf(composeName),
    /** The networks that the database joins, and the clients that join the default network instead. */
    networks: listOf(composeName),
    joiners: listOf(composeName),
  }),
  volume: object({ kind: oneOf('volume'), path: text, service: composeName }),
  /** The route of this host follows its service's port from now on. `port`: for code that exposes none. */
  following: object({ kind: oneOf('following'), host: text, port: integer }),
});

/** The text of an override file after an edit, and before it. */
export type OverrideChange = { readonly text: string; readonly replaces: string | null };
