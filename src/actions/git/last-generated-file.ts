import { sourceOfRevision } from '../../cluster/decide/revisions/kept-source.ts';
import { presentRevision } from '../../cluster/decide/revisions.ts';
import { revisionsOfProject } from '../../cluster/state/view.ts';
import { generatedFileOf } from '../../model/generated-keys.ts';
import { runRecords } from '../../model/git.ts';
import type { ManagerContext } from '../context.ts';
import { generatedFileRecords } from './records.ts';

/** Saves the generated file before `down` removes the revisions, so that the next run keeps its guesses. */
export async function saveGeneratedFile(
  { queries, records }: ManagerContext,
  project: string,
): Promise<void> {
  if (queries.record(runRecords, project) === null) return;
  const view = queries.view();
  const revision = presentRevision(view, project) ?? revisionsOfProject(view, project)[0];
  if (revision === undefined) return;
  const file = generatedFileOf(sourceOfRevision(view, revision));
  if (file === queries.record(generatedFileRecords, project)?.value) return;
  await records.edit((table) =>
    file === undefined
      ? table.remove(generatedFileRecords, project)
      : table.put(generatedFileRecords, project, file),
  );
}
