import { bytesFromBase64 } from '../../../base/base64.ts';
import { databaseOf, serverFilesIn } from '../../../model/data/database-server.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Project, Service } from '../../../model/project.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { get, tasksOfService } from '../../state/view.ts';
import { factsOf } from '../locations/service-facts.ts';
import { placesWritten, placesWrittenInFile } from '../locations/written-places.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
import type { ComparedChange, Harm } from './change.ts';
import { dumpOf } from '../../../model/backups/backup-key.ts';
import { recipeOf } from '../../../model/backups/recipes/recipes.ts';
import { volumeKeysOf } from '../stack-refs.ts';

/** A running database and one of its clients would get another password or user. */
export type PasswordChange = {
  readonly key: string;
  readonly service: ServiceObject;
  readonly task: TaskObject;
  readonly family: string;
  readonly user: string;
  readonly nextUser: string;
  readonly before: string;
  readonly after: string;
  readonly clients: readonly string[];
};

/** Returns the content of a secret in base64, by its key in the compose file. */
type Secrets = (key: string) => string | undefined;

/** Finds the password changes that a database has rejected. `spared`: the parts that stay as they are. */
export function lockouts(change: ComparedChange, spared: readonly string[]): Harm[] {
  const rejected = change.deployment.harmFacts?.rejectedLogins ?? [];
  return passwordChangesOf(change).flatMap((one): Harm | Harm[] => {
    const { key, service, nextUser, clients } = one;
    const path = `services.${service.name}`;
    if (!rejected.includes(key) || !(spared.includes(path) || keepsFiles(change, service)))
      return brokenUrls(change, one);
    return {
      code: 'CLUSTER_LOCKED_OUT',
      path,
      message:
        `the database ${service.name} rejects the new password of the user ${nextUser}, which locks ` +
        `${clients.join(' and ')} out: it only reads its user and its password when it is created`,
      hint: `first make that change in the database, or ${wayBack(change, one)}`,
    };
  });
}

/** Finds a new password that stands in a URL with characters that end the password there. */
function brokenUrls(
  { next }: ComparedChange,
  { service, before, after, clients }: PasswordChange,
): Harm[] {
  const isBroken = (url: string | null): boolean =>
    url?.includes('://') === true && url.includes(`:${after}@`);
  const names = clients.filter((name) =>
    Object.values(next.get(name)?.environment ?? {}).some(isBroken),
  );
  if (before === after || !/[/?#]/.test(after) || names.length === 0) return [];
  return [
    {
      code: 'CLUSTER_LOCKED_OUT',
      path: `services.${service.name}`,
      message:
        `the new password of ${service.name} contains /, ? or #, ` +
        `so most clients can't read the URL that ${names.join(' and ')} would get`,
      hint: 'choose a password of letters and digits, in the database and in the variable',
      // The database may already have this password, and some clients accept such a URL.
      isAllowed: true,
    },
  ];
}

export function passwordChangesOf({
  view,
  deployment,
  present,
  next,
}: ComparedChange): PasswordChange[] {
  const stored =
    (ids: Readonly<Record<string, string>> = {}): Secrets =>
    (key) =>
      get(view, 'secret', ids[key] ?? '')?.dataBase64;
  const coming =
    (name: string): Secrets =>
    (key) =>
      deployment.secretData[key] ?? stored(deployment.versions?.[name]?.refs.secrets)(key);
  return present.flatMap((service) => {
    const { name } = service;
    const spec = next.get(name);
    const database = spec && databaseOf(factsOf(view, service));
    if (spec === undefined || database?.login === undefined || !database.isServer) return [];
    const task = tasksOfService(view, service.id).find((one) => one.status.state === 'running');
    const valuesOf = (names: readonly string[]): (string | undefined)[] => [
      valueOf(service.spec, names, stored(service.refs.secrets)),
      valueOf(spec, names, coming(name)),
    ];
    return database.login.accounts.flatMap(({ users, passwords, defaultUser, isOfRecipe }) => {
      const [user = defaultUser, nextUser = defaultUser] = valuesOf(users);
      const [before, after] = valuesOf(passwords);
      if (!task || !user || !nextUser || !before || !after) return [];
      if (before === after && user === nextUser) return [];
      const clients = [...next].flatMap(([other, one]) => {
        const running = present.find((each) => each.name === other);
        const known = running ? textsOf(running.spec, stored(running.refs.secrets)) : [];
        const news = textsOf(one, coming(other)).filter((text) => !known.includes(text));
        const forms = before === after ? [nextUser] : [after, encodeURIComponent(after.toWellFormed())];
        return other !== name && news.some((text) => forms.some((form) => text.includes(form)))
          ? other
          : [];
      });
      if (isOfRecipe === true && hasRecipe(deployment.project, spec)) clients.push('its backups');
      if (clients.length === 0) return [];
      return {
        key: `${name}/${user}`,
        service,
        task,
        family: database.family,
        user,
        nextUser,
        before,
        after,
        clients,
      };
    });
  });
}

function hasRecipe(project: Project, spec: Service): boolean {
  return volumeKeysOf(spec)
    .flatMap((key) => dumpOf(project, key) ?? [])
    .some((dump) => recipeOf(dump) !== null);
}

/** Returns the first of these variables that is set, also through `NAME_FILE` and a secret. */
function valueOf(
  { environment = {}, secrets = [] }: Service,
  names: readonly string[],
  read: Secrets,
): string | undefined {
  const fromFile = (name: string): string | undefined => {
    const path = environment[`${name}_FILE`];
    const secret = secrets.find(
      ({ source, target = source }) => path === target || path === `/run/secrets/${target}`,
    );
    return secret && decoded(read(secret.source ?? ''));
  };
  return names.map((name) => environment[name] || fromFile(name)).find(Boolean);
}

/** Lists the texts in which a service may get a password. */
function textsOf({ environment = {}, command, secrets = [] }: Service, read: Secrets): string[] {
  return [
    ...Object.values(environment).flatMap((one) => one ?? []),
    ...(command ?? []),
    ...secrets.map(({ source = '' }) => decoded(read(source))),
  ];
}

function decoded(base64 = ''): string {
  return new TextDecoder().decode(bytesFromBase64(base64)).replace(/\n+$/, '');
}

function keepsFiles({ view, deployment }: ComparedChange, service: ServiceObject): boolean {
  const facts = factsOf(view, service);
  const spec = deployment.project.services[service.name] ?? service.spec;
  const files = placesWritten(view, service).flatMap((place) => serverFilesIn(facts, place) ?? []);
  return placesWrittenInFile(view, deployment.project, service.name).some((place) =>
    files.includes(serverFilesIn({ ...facts, spec }, place) ?? ''),
  );
}

function wayBack({ view, deployment, history }: ComparedChange, { before }: PasswordChange): string {
  for (const revision of history) {
    const names = Object.entries(sourceOfRevision(view, revision)?.stored ?? {}).flatMap(
      ([name, value]) =>
        value === before && deployment.loadedFrom?.stored[name] !== before ? name : [],
    );
    if (names.length > 0)
      return (
        'put the stored value back: ' +
        `flotilla env set -p ${revision.projectName} --from-revision ${revision.number} ${names.join(' ')}`
      );
  }
  return 'keep the present one';
}
