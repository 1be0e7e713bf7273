import { type Document, isCollection, isMap, isScalar, isSeq } from 'yaml';
import { type DatabaseKind, databaseKinds, databaseNames } from '../../model/revisions/override.ts';
import { databaseNamed } from '../../model/data/databases.ts';
import { editableDocument } from './editable-document.ts';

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

function prune(document: Document, path: readonly unknown[]): void {
  if (path.length === 0 || !document.hasIn(path)) return;
  document.deleteIn(path);
  const parent = document.getIn(path.slice(0, -1));
  if (isCollection(parent) && parent.items.length === 0) prune(document, path.slice(0, -1));
}
