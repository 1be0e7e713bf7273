import { type Document, isCollection, isMap, isNode, isScalar, isSeq } from 'yaml';
import { type DatabaseKind, databaseKinds, databaseNames } from '../../model/revisions/override.ts';
import { databaseNamed } from '../../model/data/databases.ts';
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

/** Gives each database that both texts have the image, the mounts and the data directory that it has in `former`. */
export function withDatabasesOf(text: string, former: string): string {
  const [document, model] = [editableDocument(text), editableDocument(former)];
  const valueAt = (one: Document, path: readonly string[]): unknown => {
    const found = one.getIn(path);
    return isNode(found) ? found.toJS(one) : found;
  };
  const paths = databasesIn(text)
    .filter((kind) => databasesIn(former).includes(kind))
    .flatMap((kind) => {
      const service = ['services', databaseNames[kind].service];
      const dirVariable = databaseNamed(kind)?.dirVariable?.name;
      const [present = [], saved = []] = [document, model].map((one) =>
        volumeKeysIn(valueAt(one, [...service, 'volumes'])),
      );
      // A declaration that both have keeps its present protection.
      const declarations = saved.filter(
        (key) => !present.includes(key) && !document.hasIn(['volumes', key]),
      );
      return [
        [...service, 'image'],
        [...service, 'volumes'],
        ...(dirVariable === undefined ? [] : [[...service, 'environment', dirVariable]]),
        ...declarations.map((key) => ['volumes', key]),
        ...saved.filter((key) => present.includes(key)).map((key) => ['volumes', key, 'name']),
      ];
    })
    .filter(
      (path) =>
        document.hasIn(path) !== model.hasIn(path) ||
        !isEqual(valueAt(document, path), valueAt(model, path)),
    );
  for (const path of paths) {
    if (!isCollection(document.getIn(path.slice(0, -1))))
      document.setIn(path.slice(0, -1), document.createNode({}));
    if (model.hasIn(path)) document.setIn(path, document.createNode(valueAt(model, path) ?? null));
    else document.deleteIn(path);
  }
  return paths.length === 0 ? text : document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

/** In: the value of a service's `volumes`, in either syntax. */
function volumeKeysIn(mounts: unknown): string[] {
  return [mounts ?? []]
    .flat()
    .map((one) => String(isRecord(one) ? one['source'] : one).replace(/:.*/, ''));
}

function prune(document: Document, path: readonly unknown[]): void {
  if (path.length === 0 || !document.hasIn(path)) return;
  document.deleteIn(path);
  const parent = document.getIn(path.slice(0, -1));
  if (isCollection(parent) && parent.items.length === 0) prune(document, path.slice(0, -1));
}
