import { type Document, isCollection, isMap, isNode } from 'yaml';
import { isEqual } from '../../base/record.ts';
import { editableDocument } from './editable-document.ts';

/** A value to set at a path. undefined removes the key. */
export type Edit = { readonly path: readonly string[]; readonly value: unknown };

/** Sets values in the text of a compose file. Comments and all else stay. */
export function edited(text: string, wanted: readonly Edit[]): string {
  const document = editableDocument(text);
  if (document.toJS() === null) document.contents = document.createNode({});
  const edits = wanted.filter(({ path, value }) => !isEqual(valueAt(document, path), value));
  for (const { path, value } of edits) {
    const parent = path.slice(0, -1);
    if (!isCollection(document.getIn(parent))) document.setIn(parent, document.createNode({}));
    if (value === undefined) document.deleteIn(path);
    else document.setIn(path, document.createNode(value));
  }
  return edits.length === 0 ? text : textOf(document);
}

export function valueAt(document: Document, path: readonly string[]): unknown {
  const found = document.getIn(path);
  return isNode(found) ? found.toJS(document) : found;
}

/** Removes a key, and the collections that this leaves empty. */
export function prune(document: Document, path: readonly unknown[]): void {
  if (path.length === 0 || !document.hasIn(path)) return;
  document.deleteIn(path);
  const parent = document.getIn(path.slice(0, -1));
  if (isCollection(parent) && parent.items.length === 0) prune(document, path.slice(0, -1));
}

/** Prints a document. One without keys is empty. */
export function textOf(document: Document): string {
  const isEmpty = isMap(document.contents) && document.contents.items.length === 0;
  return isEmpty ? '' : document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
