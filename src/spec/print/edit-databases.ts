import { type Document, isCollection, isMap, isNode, isScalar, isSeq } from 'yaml';
import { type DatabaseKind, databaseKinds, databaseNames } from '../../model/revisions/override.ts';
import { databaseNamed, isDataDir } from '../../model/data/databases.ts';
import { editableDocument } from './editable-document.ts';
import { isEqual, isRecord } from '../../base/record.ts';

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
    const variables = services.getIn([name, 'environment']);
    const addresses = isMap(variables)
      ? variables.items.filter(({ value }) => String(value).includes(`@${service}:`))
      : [];
    for (const { key } of addresses) prune(document, ['services', name, 'environment', key]);
    const needed = services.getIn([name, 'depends_on']);
    const key = isSeq(needed)
      ? needed.items.findIndex((one) => isScalar(one) && one.value === service)
      : service;
    prune(document, ['services', name, 'depends_on', key]);
  }
  prune(document, ['services', service]);
  prune(document, ['volumes', volume]);
  const isEmpty = isMap(document.contents) && document.contents.items.length === 0;
  return isEmpty ? '' : document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

/** Gives each database that both texts have the image and the data directory that it has in `former`. */
export function withDatabasesOf(text: string, former: string): string {
  const [document, model] = [editableDocument(text), editableDocument(former)];
  const edits = databasesIn(text)
    .filter((kind) => databasesIn(former).includes(kind))
    .flatMap((kind) => editsFor(kind, document, model))
    .filter(({ path, value }) => !isEqual(valueAt(document, path), value));
  for (const { path, value } of edits) {
    const parent = path.slice(0, -1);
    if (!isCollection(document.getIn(parent))) document.setIn(parent, document.createNode({}));
    if (value === undefined) document.deleteIn(path);
    else document.setIn(path, document.createNode(value));
  }
  return edits.length === 0 ? text : document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

/** undefined removes the key. */
type Edit = { readonly path: readonly string[]; readonly value: unknown };

function editsFor(kind: DatabaseKind, document: Document, model: Document): Edit[] {
  const [service, database] = [['services', databaseNames[kind].service], databaseNamed(kind)];
  const copy = (...path: string[]): Edit => ({ path, value: valueAt(model, path) });
  const mountsIn = (one: Document): unknown[] => [valueAt(one, [...service, 'volumes']) ?? []].flat();
  const isOfData = (mount: unknown): boolean => isDataDir(database, endsOf(mount)[1] ?? '');
  const saved = mountsIn(model).find(isOfData);
  if (saved === undefined || !mountsIn(document).some(isOfData)) return [];
  const [key = ''] = endsOf(saved);
  const dirVariable = isMap(document.getIn([...service, 'environment']))
    ? database?.dirVariable
    : undefined;
  const isNewVolume = model.hasIn(['volumes', key]) && !document.hasIn(['volumes', key]);
  return [
    copy(...service, 'image'),
    {
      path: [...service, 'volumes'],
      value: mountsIn(document).map((one) => (isOfData(one) ? saved : one)),
    },
    ...(dirVariable === undefined ? [] : [copy(...service, 'environment', dirVariable.name)]),
    // A declaration that both have keeps its present protection.
    isNewVolume
      ? { path: ['volumes', key], value: valueAt(model, ['volumes', key]) ?? {} }
      : copy('volumes', key, 'name'),
  ];
}

function valueAt(document: Document, path: readonly string[]): unknown {
  const found = document.getIn(path);
  return isNode(found) ? found.toJS(document) : found;
}

/** Returns the source and the target of a mount in either syntax. */
function endsOf(mount: unknown): string[] {
  return isRecord(mount) ? [mount['source'], mount['target']].map(String) : String(mount).split(':');
}

function prune(document: Document, path: readonly unknown[]): void {
  if (path.length === 0 || !document.hasIn(path)) return;
  document.deleteIn(path);
  const parent = document.getIn(path.slice(0, -1));
  if (isCollection(parent) && parent.items.length === 0) prune(document, path.slice(0, -1));
}
