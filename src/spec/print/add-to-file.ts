import { isMap, isNode, isScalar, isSeq, type YAMLMap } from 'yaml';
import { isRecord, type JsonRecord } from '../../base/record.ts';
import { editableDocument } from './editable-document.ts';

/**
 * Adds the keys of other compose files to the text of one. Lists are joined. Comments and all else stay.
 * null: the text has errors, has one of the values already, or has a list or an alias where a key belongs.
 */
export function withAdditions(text: string, additions: readonly string[]): string | null {
  const document = editableDocument(text);
  if (document.errors.length > 0) return null;
  if (document.toJS() === null) document.contents = document.createNode({});
  for (const addition of additions)
    if (!addKeys(document.contents, editableDocument(addition).contents)) return null;
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

function addKeys(target: unknown, source: unknown): boolean {
  if (isSeq(target) && isSeq(source)) return target.items.push(...source.items) > 0;
  if (!isMap(target) || !isMap(source)) return false;
  target.flow = false;
  return source.items.every((pair) => {
    if (target.has(pair.key)) return addKeys(target.get(pair.key), pair.value);
    // The parser gives the comment above the first key to the mapping.
    if (pair === source.items[0] && isNode(pair.key))
      pair.key.commentBefore ??= source.commentBefore ?? null;
    target.items.push(pair);
    return true;
  });
}

/** The variables that the services of a compose file name in `x-generate`. They are read before interpolation. */
export function generatedVariablesIn(
  text: string,
): { readonly service: string; readonly name: string }[] {
  const document = editableDocument(text, { merge: true });
  const services = document.errors.length === 0 ? document.get('services') : null;
  return (isMap(services) ? services.items : []).flatMap(({ key, value }) =>
    isScalar(key) && isMap(value)
      ? namesIn(value).map((name) => ({ service: String(key.value), name }))
      : [],
  );
}

function namesIn(service: YAMLMap): string[] {
  const given = service.get('x-generate');
  const names: unknown = isNode(given) ? given.toJSON() : given;
  return [names].flat().filter((one) => typeof one === 'string');
}

/** The services of a compose file before interpolation. None if it has errors, or includes other files. */
export function writtenServices(text: string): JsonRecord[] {
  const document = editableDocument(text, { merge: true });
  if (document.errors.length > 0 || document.has('include')) return [];
  try {
    const file: unknown = document.toJS();
    return isRecord(file) && isRecord(file['services'])
      ? Object.values(file['services']).filter(isRecord)
      : [];
  } catch {
    // The loader reports what is wrong with its aliases.
    return [];
  }
}
