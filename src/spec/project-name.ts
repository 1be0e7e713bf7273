import { isMap, isScalar } from 'yaml';
import { interpolate } from './interpolate/template.ts';
import { readRequired, lookupOf, yamlOf } from './session.ts';
import type { Session } from './session.ts';
import { type ReadDocument, readYaml } from './source/read-yaml.ts';

/** Converts to lower case and removes invalid characters, and `_` and `-` at the start. */
export function normalizeName(name: string): string {
  return name
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');
}

/**
 * The project name: the explicit one, otherwise the last `name:` in the files, otherwise the default (from
 * the directory). Empty if there is none.
 */
export function projectNameOf(session: Session): string {
  const { input, phases, report } = session;
  const given = input.projectName;
  if (given?.isExplicit === true) {
    if (normalizeName(given.name) !== given.name) {
      const proposal = normalizeName(given.name);
      const rule =
        'must consist of lowercase letters, digits, - and _, and begin with a letter or a digit';
      report.error({
        code: 'SPEC_BAD_NAME',
        message: `the project name \`${given.name}\` ${rule}`,
        fact: { kind: 'bad-project-name', name: given.name, rule },
        hint: proposal === '' ? undefined : `use \`${proposal}\``,
      });
    }
    return given.name;
  }
  const written = nameInFiles(session);
  if (written === '') return given?.name ?? '';
  let name = written;
  if (phases.interpolate) {
    const result = interpolate(written, lookupOf(input.environment));
    if (!result.ok) {
      report.error({
        code: result.error.kind === 'required' ? 'SPEC_VARIABLE_REQUIRED' : 'SPEC_INTERPOLATION',
        message: `name: ${result.error.message}`,
        file: input.files[0],
        line: 0,
        column: 0,
        path: 'name',
      });
      return '';
    }
    name = result.value;
  }
  // A name without valid characters is an error; it does not fall back to the default.
  return phases.normalize ? normalizeName(name) : name;
}

function nameInFiles(session: Session): string {
  return nameInDocuments(
    session.input.files.flatMap((file) => {
      const provided = readRequired(session, file);
      return provided.kind === 'file' ? yamlOf(file, provided).documents : [];
    }),
  );
}

/** The `name:` that the texts of compose files give, as it is written. */
export function writtenName(texts: readonly string[]): string {
  return nameInDocuments(texts.flatMap((text) => readYaml('', text).documents));
}

/** The last non-empty `name:`, as written. */
function nameInDocuments(documents: readonly ReadDocument[]): string {
  let name = '';
  for (const { document } of documents) {
    if (!isMap(document.contents)) continue;
    const pair = document.contents.items.find((one) => isScalar(one.key) && one.key.value === 'name');
    const text = isScalar(pair?.value) && typeof pair.value.value === 'string' ? pair.value.value : '';
    const isNull =
      isScalar(pair?.value) &&
      pair.value.type === 'PLAIN' &&
      ['~', 'null', 'Null', 'NULL'].includes(text);
    if (text !== '' && !isNull) name = text;
  }
  return name;
}
