import { Document, parseDocument, YAMLParseError } from 'yaml';
import { Report } from '../report.ts';
import { buildModel } from '../source/build-model.ts';
import { Origins } from '../source/origins.ts';
import { readYaml } from '../source/read-yaml.ts';

/**
 * Parses a compose file so that it can be searched, edited and printed. If the loader refuses its YAML, as it does
 * beyond its limits, the document is empty and has an error. Loading the file then says what is wrong.
 */
export function editableDocument(text: string, { merge = false } = {}): Document {
  // The loader has looked for repeated keys, which takes quadratic time here.
  if (loadableDocuments(text) !== null)
    return parseDocument(text, { merge, uniqueKeys: false, prettyErrors: false });
  const refused = new Document();
  refused.errors.push(new YAMLParseError([0, 0], 'IMPOSSIBLE', 'the loader refuses this file'));
  return refused;
}

/** The documents of a compose file as the loader parses them; null if it refuses their YAML. */
export function loadableDocuments(text: string): Document[] | null {
  const { documents, diagnostics } = readYaml('', text);
  if (diagnostics.some((one) => one.severity === 'error')) return null;
  const origins = new Origins();
  const report = new Report(origins);
  for (const one of documents) buildModel({ ...one, origins, report });
  return report.hasErrors ? null : documents.map((one) => one.document);
}
