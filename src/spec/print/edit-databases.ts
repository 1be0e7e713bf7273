import { type Document, isMap, isScalar, isSeq } from 'yaml';
import { type DatabaseKind, databaseKinds, databaseNames } from '../../model/revisions/override.ts';
import { databaseNamed, isDataDir } from '../../model/data/databases.ts';
import { editableDocument } from './editable-document.ts';
import { isRecord } from '../../base/record.ts';
import { type Edit, edited, prune, textOf, valueAt } from './edit-values.ts';

/** The databases that `database add` has put into the text of a compose file. */
export function databasesIn(text: string): DatabaseKind[] {
  const document = editableDocument(text);
  return databaseKinds.filter((kind) => {
    const image = document.getIn(['services', databaseNames[kind].service, 'image']);
    return typeof image === 'string' && databaseNamed(image) === databaseNamed(kind);
  });
}

/** Removes a database, what connects services to it, and what is left empty. null: the text has no such database. */
export function withoutDatabase(text: string, kind: DatabaseKind): string | null {
  const document = editableDocument(text);
  const services = document.get('services');
  if (document.errors.length > 0 || !isMap(services) || !databasesIn(text).includes(kind)) return null;
  const { service, volume } = databaseNames[kind];
  for (const name of services.items.map(({ key }) => (isScalar(key) ? key.value : key))) {
    for (const [key] of addressesOf(document, { client: String(name), service }))
      prune(document, ['services', name, 'environment', key]);
    const needed = services.getIn([name, 'depends_on']);
    const key = isSeq(needed)
      ? needed.items.findIndex((one) => isScalar(one) && one.value === service)
      : service;
    prune(document, ['services', name, 'depends_on', key]);
  }
  prune(document, ['services', service]);
  prune(document, ['volumes', volume]);
  return textOf(document);
}

/** Lists the variables in which a client has the URL of a database. */
function addressesOf(
  document: Document,
  { client, service }: Readonly<Record<'client' | 'service', string>>,
): [name: string, url: unknown][] {
  const variables = valueAt(document, ['services', client, 'environment']);
  return Object.entries(isRecord(variables) ? variables : {}).filter(
    ([, value]) => typeof value === 'string' && value.includes(`@${service}:`),
  );
}

/** Brings back the databases that only `former` has, in place of those that have taken their names. */
export function withRemovedDatabases(text: string, former: string): string {
  const model = editableDocument(former);
  return databasesIn(former).reduce((present, kind) => {
    const { service, volume } = databaseNames[kind];
    const rival = databasesIn(present).find(
      (one) => one !== kind && databaseNames[one].service === service,
    );
    const rest = (rival && withoutDatabase(present, rival)) ?? present;
    const document = editableDocument(rest);
    if (document.hasIn(['services', service])) return present;
    const copy = (...path: string[]): Edit[] =>
      model.hasIn(path) && !document.hasIn(path) && !isSeq(document.getIn(path.slice(0, -1)))
        ? [{ path, value: valueAt(model, path) }]
        : [];
    const ofClients = Object.keys(valueAt(model, ['services']) ?? {}).flatMap((client) => [
      ...addressesOf(model, { client, service })
        .filter(([name]) => variableOf(document, ['services', client], name) === undefined)
        .map((one) => variableEdit(document, ['services', client], one)),
      ...copy('services', client, 'depends_on', service),
    ]);
    return edited(rest, [
      ...copy('services', service),
      ...copy('volumes', volume),
      ...copy('volumes', volume, 'x-backup'),
      ...ofClients,
    ]);
  }, text);
}

/** Gives each database that both texts have the image and the data directory that it has in `former`. */
export function withDatabasesOf(
  text: string,
  former: string,
  kinds: readonly DatabaseKind[] = databasesIn(text),
): string {
  const [document, model] = [editableDocument(text), editableDocument(former)];
  const common = kinds.filter((kind) => databasesIn(former).includes(kind));
  return edited(
    text,
    common.flatMap((kind) => editsFor(kind, document, model)),
  );
}

/** Gives a database another image. `target`: where that image wants the volume. */
export function withDatabaseImage(
  text: string,
  {
    database,
    image,
    target,
  }: { readonly database: DatabaseKind; readonly image: string; readonly target?: string },
): string {
  const [document, service] = [editableDocument(text), ['services', databaseNames[database].service]];
  const mounts = mountsIn(document, service).map((mount) => {
    if (target === undefined || !isDataDir(databaseNamed(database), endsOf(mount)[1] ?? ''))
      return mount;
    return isRecord(mount) ? { ...mount, target } : endsOf(mount).with(1, target).join(':');
  });
  return edited(text, [
    { path: [...service, 'image'], value: image },
    { path: [...service, 'volumes'], value: mounts },
    // Without this variable, the image leaves its system tables as they are.
    ...(database === 'mariadb' ? [variableEdit(document, service, ['MARIADB_AUTO_UPGRADE', '1'])] : []),
  ]);
}

/** Reads a variable of a service in either syntax. */
function variableOf(document: Document, service: readonly string[], name: string): unknown {
  const all = valueAt(document, [...service, 'environment']);
  if (!Array.isArray(all)) return isRecord(all) ? all[name] : undefined;
  return all
    .map(String)
    .find((one) => one.startsWith(`${name}=`))
    ?.slice(name.length + 1);
}

function variableEdit(
  document: Document,
  service: readonly string[],
  [name, value]: [string, unknown],
): Edit {
  const path = [...service, 'environment'];
  const all = valueAt(document, path);
  if (!Array.isArray(all)) return { path: [...path, name], value };
  if (variableOf(document, service, name) === value) return { path, value: all };
  const others = all.filter((one) => !String(one).startsWith(`${name}=`));
  return { path, value: typeof value === 'string' ? [...others, `${name}=${value}`] : others };
}

function editsFor(kind: DatabaseKind, document: Document, model: Document): Edit[] {
  const [service, database] = [['services', databaseNames[kind].service], databaseNamed(kind)];
  const copy = (...path: string[]): Edit => ({ path, value: valueAt(model, path) });
  const isOfData = (mount: unknown): boolean => isDataDir(database, endsOf(mount)[1] ?? '');
  const saved = mountsIn(model, service).find(isOfData);
  if (saved === undefined || !mountsIn(document, service).some(isOfData)) return [];
  const [key = ''] = endsOf(saved);
  const dirName = database?.dirVariable?.name;
  const isNewVolume = model.hasIn(['volumes', key]) && !document.hasIn(['volumes', key]);
  return [
    copy(...service, 'image'),
    {
      path: [...service, 'volumes'],
      value: mountsIn(document, service).map((one) => (isOfData(one) ? saved : one)),
    },
    ...(dirName === undefined
      ? []
      : [variableEdit(document, service, [dirName, variableOf(model, service, dirName)])]),
    // A declaration that both have keeps its present protection.
    isNewVolume
      ? { path: ['volumes', key], value: valueAt(model, ['volumes', key]) ?? {} }
      : copy('volumes', key, 'name'),
  ];
}

/** Lists the sources and the targets of the mounts that the text of a compose file gives to a service. */
export function mountEndsIn(text: string, service: string): string[] {
  return mountsIn(editableDocument(text), ['services', service]).flatMap(endsOf);
}

function mountsIn(document: Document, service: readonly string[]): unknown[] {
  return [valueAt(document, [...service, 'volumes']) ?? []].flat();
}

/** Returns the source and the target of a mount in either syntax. */
function endsOf(mount: unknown): string[] {
  return isRecord(mount) ? [mount['source'], mount['target']].map(String) : String(mount).split(':');
}
