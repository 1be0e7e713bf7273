import { overridePath } from '../../model/revisions/override.ts';
import { dotenvText, valuesOf } from '../../model/revisions/variables.ts';
import { newReader, type ProjectFiles, type ReadContext, type Reader } from '../read-project.ts';

/** A reader for which a missing `.env` has the variables of the application, and which has its override file. */
export function readerOf(context: ReadContext, found: ProjectFiles, earlier?: Reader): Reader {
  const reader = earlier ?? newReader(found.typedFiles, context.fileAt);
  if (context.override) reader.provided.set(overridePath, { kind: 'file', content: context.override });
  const values = valuesOf(context.variables ?? {});
  if (Object.keys(values).length === 0 && context.hasDotenv !== true) return reader;
  const path = `${found.input.workingDir}/.env`;
  const answer: Reader['answer'] = (needs) => {
    reader.answer(needs);
    if (reader.provided.has(path)) for (const name of Object.keys(values)) found.used.add(name);
    if (reader.provided.get(path)?.kind !== 'missing') return;
    // The revision keeps what was there.
    reader.data.set(path, { kind: 'missing' });
    reader.provided.set(path, { kind: 'file', content: dotenvText(values) });
  };
  return { ...reader, answer };
}
