import { isEqual } from '../../../base/record.ts';
import { select } from '../../../graph/selection.ts';
import { dumpOf } from '../../../model/backups/backup-key.ts';
import { recipeOf } from '../../../model/backups/recipes/recipes.ts';
import { databaseOf, serverFilesIn } from '../../../model/data/database-server.ts';
import type { DatabaseLogin } from '../../../model/data/databases.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Project, Service } from '../../../model/project.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { get, tasksOfService } from '../../state/view.ts';
import { factsOf } from '../locations/service-facts.ts';
import { placesWritten, placesWrittenInFile } from '../locations/written-places.ts';
import { volumeKeysOf } from '../stack-refs.ts';
import type { ComparedChange } from './change.ts';
import { decoded, type Login, loginOf, type Settings, storedSettings } from './logins.ts';
import { keepsAnonymousFiles } from './moved-directories.ts';
import { stepsBefore } from './own-steps.ts';

type NewLogin = { readonly before: Login; readonly after: Login; readonly clients: readonly string[] };

/** The clients of a running database would log in differently. */
export type LoginChange = NewLogin & {
  readonly key: string;
  readonly service: ServiceObject;
  readonly task: TaskObject;
  readonly family: string;
  /** A server would run on the present files, under this service's name or another. */
  readonly keepsFiles: boolean;
  /** A step of the change may create this login before the clients start. */
  readonly hasSetup: boolean;
};

type Named = readonly [name: string, text: string];

/** The texts of a service that may have a login: those that it has, those that it would have, and the new ones. */
type Client = {
  readonly name: string;
  readonly known: string[];
  readonly texts: string[];
  readonly gained: string[];
  /** Its present values and its next ones, by their names. */
  readonly values: readonly [ReadonlyMap<string, string>, ReadonlyMap<string, string>];
};

/** The number of logins that are guessed for one client. */
const guessesMax = 8;

export function loginChangesOf(change: ComparedChange): LoginChange[] {
  const { view, present, next } = change;
  return present.flatMap((service) => {
    const database = databaseOf(factsOf(view, service));
    if (database?.login === undefined || !database.isServer) return [];
    const task = tasksOfService(view, service.id).find((one) => one.status.state === 'running');
    const nextServer = nextServerOf(change, service);
    const nextName = nextServer ?? service.name;
    const spec = next.get(nextName);
    if (task === undefined || spec === undefined) return [];
    const hosts = [service.name, nextName];
    const clients = clientsOf(change).filter(({ name, values: [before, after] }) => {
      const isLeaving = connectsTo(before, [service.name]) && !connectsTo(after, hosts);
      return name !== nextName && !isLeaving;
    });
    const versions = [storedSettings(view, service), nextSettings(change, nextName, spec)] as const;
    const ofServer = byServerVariables(change, database.login, { versions, clients });
    // Another server may have the same login, so only the host says which one a client means.
    const ofClients = clients
      .filter(({ values: [, after] }) => connectsTo(after, hosts))
      .flatMap((one) => newLoginsOf(one, hosts))
      .filter(({ after }) => ofServer.every((one) => one.after.password !== after.password));
    const passwords = database.login.accounts.map((one) => loginOf(versions[0], one).password);
    return [...ofServer, ...merged(ofClients)].map((one, index) => ({
      ...one,
      key: `${service.name}/${one.before.user}/${index}`,
      service,
      task,
      family: database.family,
      keepsFiles: nextServer !== undefined || keepsAnonymousFiles(change, service),
      hasSetup: hasSetup(change, one, { name: nextName, passwords }),
    }));
  });
}

/**
 * Whether a step runs before the clients, and may change the database. A migration that only has the new login can
 * create a database, but no user and no password. `passwords`: those that the server has now.
 */
function hasSetup(
  change: ComparedChange,
  { before, after, clients }: NewLogin,
  server: { readonly name: string; readonly passwords: readonly string[] },
): boolean {
  const { deployment, intent, next } = change;
  if ((next.get(server.name)?.post_start ?? []).length > 0) return true;
  const steps = new Set([server.name, ...clients].flatMap((name) => stepsBefore(deployment, name)));
  const isSameAccount = before.user === after.user && before.password === after.password;
  const working = [before.password, ...server.passwords].filter(
    (one) => one !== '' && one !== after.password,
  );
  const isWorkingLogin = (text: string): boolean =>
    working.some((one) => hasPassword(text, one)) ||
    (loginInUrl(text, [server.name])?.user ?? after.user) !== after.user;
  return clientsOf(change).some(({ name, texts, gained }) => {
    // A change of settings only repeats the steps that it changes.
    if (!steps.has(name) || (intent === 'settings' && gained.length === 0)) return false;
    const { all: needed } = select(deployment.project, { services: [name], withDependencies: true });
    const reachesServer = needed.includes(server.name) || namesHost(texts, server.name);
    const hasOwnLogin =
      texts.some(isWorkingLogin) || !texts.some((one) => hasPassword(one, after.password));
    return reachesServer && (isSameAccount || hasOwnLogin);
  });
}

/** Variables whose value is no host, although it may be the name of a service, as in `DB_TYPE=postgres`. */
const noHost =
  /(?:user|(?<!host_?)name|database|_db|type|connection|driver|client|engine|adapter|dialect)$/i;

function connectsTo(values: ReadonlyMap<string, string>, hosts: readonly string[]): boolean {
  return [...values].some(([key, value]) =>
    hosts.some((host) => (value === host ? !noHost.test(key) : namesHost([value], host))),
  );
}

/** Whether a text has this host: as its whole value, as a word, or as the host of a URL. */
function namesHost(texts: readonly string[], host: string): boolean {
  const hostsIn = (text: string): string[] =>
    text.split(/[\s=;]/).map((word) => word.replace(/^.*(?:@|:\/\/)/, '').replace(/[:/?].*/, ''));
  return texts.some((one) => hostsIn(one).includes(host));
}

/** A short password may be part of any text, so it must be a whole value, a word or the password of a URL. */
function hasPassword(text: string, password: string): boolean {
  const inUrl = `:${encodeURIComponent(password.toWellFormed())}@`;
  return text.trim() === password || text.includes(inUrl) || text.split(/[\s='"]/).includes(password);
}

/** Finds the accounts for which the server's variables change, if a client gets a new value, too. */
function byServerVariables(
  { deployment }: ComparedChange,
  { accounts }: DatabaseLogin,
  {
    versions,
    clients,
  }: { readonly versions: readonly [Settings, Settings]; readonly clients: Client[] },
): NewLogin[] {
  return accounts.flatMap((account) => {
    const [before, after] = [loginOf(versions[0], account), loginOf(versions[1], account)];
    if (isEqual(before, after) || [before, after].some((one) => !one.user || !one.password)) return [];
    const getting = (key: keyof Login): string[] => {
      if (after[key] === before[key] || after[key] === '') return [];
      const forms = [after[key], encodeURIComponent(after[key].toWellFormed())];
      // A short name may be part of any text, so it must be a whole value or a field of a URL.
      const partsOf = (text: string): string | string[] =>
        key === 'password' ? text : text.split(/[/:@?=;&]/);
      return clients.flatMap(({ name, gained }) =>
        gained.some((text) => forms.some((form) => partsOf(text).includes(form))) ? name : [],
      );
    };
    const names = new Set([...getting('user'), ...getting('password'), ...getting('database')]);
    if (account.isOfRecipe === true && hasRecipe(deployment.project, versions[1].spec))
      names.add('its backups');
    if (names.size === 0) return [];
    return {
      before: { ...before, database: '' },
      after: getting('database').length > 0 ? after : { ...after, database: '' },
      clients: [...names],
    };
  });
}

/** Lists the logins to a server that differ between two versions of a client. `withGuesses` adds those that may. */
export function differingLogins(
  present: Settings,
  other: Settings,
  { host, withGuesses }: { readonly host: string; readonly withGuesses: boolean },
): NewLogin[] {
  return (withGuesses ? newLoginsOf : byUrls)(clientOf('', present, other), [host]);
}

function newLoginsOf(client: Client, hosts: readonly string[]): NewLogin[] {
  return [...byUrls(client, hosts), ...byChangedValues(client)];
}

/** Finds a URL of these hosts whose user gets another password. A new user or database may come from a migration. */
function byUrls({ name, known, gained }: Client, hosts: readonly string[]): NewLogin[] {
  const loginsIn = (texts: string[]): Login[] => texts.flatMap((text) => loginInUrl(text, hosts) ?? []);
  return loginsIn(gained).flatMap((after) => {
    const before = loginsIn(known).find(({ user }) => user === after.user);
    return before === undefined || isEqual(before, after) ? [] : { before, after, clients: [name] };
  });
}

/** Pairs each changed value of a client with each user name that it keeps. Only the server knows which is a login. */
function byChangedValues({ name, texts, values: [present, next] }: Client): NewLogin[] {
  const users = [...next].flatMap(([key, value]) =>
    value !== '' && present.get(key) === value && /(?:user(?:_?name)?|login|role|uid)$/i.test(key)
      ? value
      : [],
  );
  // A client that keeps the present value under another name may log in with that.
  const others = [...next].flatMap(([key, value]) =>
    /(?:user|name|database|host|db)$/i.test(key) ? [] : value,
  );
  const rank = ([key]: [string, string]): number => (/pass|pw|secret/i.test(key) ? 0 : 1);
  const isGuess = (before: string, after: string): boolean =>
    ![before, after].includes('') &&
    before !== after &&
    // A URL and a list of keys are only tried by their parts.
    !/:\/\/|[\s;]\w+=/.test(after) &&
    !texts.some((one) => one.includes(`:${after}@`)) &&
    !others.some((one) => hasPassword(one, before));
  const changed = [...next]
    .sort((a, b) => rank(a) - rank(b))
    .map(([key, after]) => ({ before: present.get(key) ?? '', after }))
    .filter(({ before, after }) => isGuess(before, after));
  const logins = changed.flatMap(({ before, after }) =>
    [...new Set(users)].map((user) => ({
      before: { user, password: before, database: '' },
      after: { user, password: after, database: '' },
      clients: [name],
    })),
  );
  return logins.slice(0, guessesMax);
}

/** Joins the clients that get the same login. */
function merged(logins: readonly NewLogin[]): NewLogin[] {
  return [...Map.groupBy(logins, (one) => JSON.stringify(one.after)).values()].flatMap((same) =>
    same
      .slice(0, 1)
      .map((one) => ({ ...one, clients: [...new Set(same.flatMap(({ clients }) => clients))] })),
  );
}

function loginInUrl(text: string, hosts: readonly string[]): Login | null {
  // A shell replaces a variable only inside the container.
  const url = text.includes('$') ? null : URL.parse(text);
  if (url === null || !hosts.includes(url.hostname) || url.password === '') return null;
  try {
    const [user, password] = [decodeURIComponent(url.username), decodeURIComponent(url.password)];
    return { user, password, database: '' };
  } catch {
    // Clients differ in how they read a lone percent sign.
    return null;
  }
}

function clientsOf(change: ComparedChange): Client[] {
  return [...change.next].map(([name, spec]) => {
    const running = change.present.find((one) => one.name === name);
    return clientOf(
      name,
      running && storedSettings(change.view, running),
      nextSettings(change, name, spec),
    );
  });
}

function clientOf(name: string, present: Settings | undefined, next: Settings): Client {
  const [before, after] = [present === undefined ? [] : textsOf(present), textsOf(next)];
  const [known = [], texts = []] = [before, after].map((all) => all.map(([, text]) => text));
  const gained = texts.filter((text) => !known.includes(text));
  return { name, known, texts, gained, values: [valuesIn(before), valuesIn(after)] };
}

function nextSettings({ view, deployment }: ComparedChange, name: string, spec: Service): Settings {
  const ids = deployment.versions?.[name]?.refs.secrets ?? {};
  return {
    spec,
    read: (key) => deployment.secretData[key] ?? get(view, 'secret', ids[key] ?? '')?.dataBase64,
  };
}

/** Names the service that would run on a database's present files: the same one, or one that replaces it. */
function nextServerOf(
  { view, deployment, present, next }: ComparedChange,
  service: ServiceObject,
): string | undefined {
  const facts = factsOf(view, service);
  const files = placesWritten(view, service).flatMap((place) => serverFilesIn(facts, place) ?? []);
  const isCandidate = (name: string): boolean =>
    next.has(service.name) ? name === service.name : present.every((one) => one.name !== name);
  return [...next].find(
    ([name, spec]) =>
      isCandidate(name) &&
      placesWrittenInFile(view, deployment.project, name).some((place) =>
        files.includes(serverFilesIn({ ...facts, spec }, place) ?? ''),
      ),
  )?.[0];
}

function hasRecipe(project: Project, spec: Service): boolean {
  return volumeKeysOf(spec)
    .flatMap((key) => dumpOf(project, key) ?? [])
    .some((dump) => recipeOf(dump) !== null);
}

/** Lists the texts in which a service may get a password, each with the name of its variable or secret. */
function textsOf({ spec: { environment = {}, command, secrets = [] }, read }: Settings): Named[] {
  return [
    ...Object.entries(environment).flatMap(([name, one]): Named[] => (one == null ? [] : [[name, one]])),
    ...(command ?? []).map((one, index): Named => [`${index}`, one]),
    ...secrets.map(({ source = '' }): Named => [source, decoded(read(source))]),
  ];
}

/** Adds the values inside texts, such as those of `user=web password=x`, and the user of `postgres://web@db`. */
function valuesIn(texts: readonly Named[]): Map<string, string> {
  const inner = texts.flatMap(([name, text]) => [
    ...Array.from(text.matchAll(/\b(\w{1,64})=([^\s;&]+)/g), ([, key, value = '']): Named => [
      `${name} ${key}`,
      value,
    ]),
    [`${name} URL user`, /:\/\/(\w+)@/.exec(text)?.[1] ?? ''] as const,
  ]);
  return new Map([...inner, ...texts]);
}
