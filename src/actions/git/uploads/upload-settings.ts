import type { GitSettings } from '../../../api/git.ts';
import type { UploadRequest } from '../../../api/uploads.ts';
import { badRequest } from '../../../base/bad-request.ts';
import { isEqual } from '../../../base/record.ts';
import { shellWord } from '../../../base/shell-word.ts';
import type { RecordTable } from '../../../manager/records.ts';
import { appOptionRecords } from '../../../model/app-options.ts';
import type { ManagerContext } from '../../context.ts';
import { editAppOptions } from '../../revisions/app-options.ts';
import { checkSettingsSize } from '../put-source.ts';
import { includedRecords, sourceRecords, uploadRecords } from '../records.ts';
import { runningChoices } from '../running-choices.ts';
import type { UndoSettings } from './senders.ts';

type Input = { readonly project: string; readonly body: UploadRequest };

/** Refuses other compose files or profiles than those of the application's repository. */
export function checkChoice({ queries }: ManagerContext, { project, body }: Input): void {
  const repository = queries.record(sourceRecords, project)?.value ?? null;
  const flags = { files: '--file', profiles: '--profile' } as const;
  for (const key of ['files', 'profiles'] as const) {
    const given = body[key];
    if (repository === null || given === undefined) continue;
    if (JSON.stringify(given) === JSON.stringify(repository.settings[key] ?? [])) continue;
    const words = given.map((one) => `${flags[key]} ${shellWord(one)}`).join(' ');
    throw badRequest(
      `the repository of ${project} deploys other ${key}, so the next push would undo ${flags[key]}`,
      `leave it out, or change it for both: flotilla git update ${project} ${words || `${flags[key]} ''`}`,
    );
  }
}

/**
 * Stores the options of an upload for its own run, and for later ones. The trial also holds for pushes.
 * `has`: whether the upload has a file.
 */
export async function storeSettings(
  context: ManagerContext,
  input: Input,
  has: (path: string) => boolean,
): Promise<UndoSettings | undefined> {
  const { records, queries } = context;
  const { project, body } = input;
  const running = runningChoices(queries, project);
  const former = (running.files ?? []).every(has) && body.options?.dir === undefined ? running : {};
  const { files = former.files, profiles = former.profiles, trialMs, options, included } = body;
  if ((files ?? profiles ?? trialMs ?? options ?? included) === undefined) return undefined;
  const given = {
    ...(files && { files }),
    ...(profiles && { profiles }),
    ...(trialMs !== undefined && { trialMs }),
  };
  return records.edit((table) => {
    // The repository may have changed while the upload has waited.
    checkChoice(context, input);
    const steps: UndoSettings[] = [];
    for (const sources of [uploadRecords, sourceRecords]) {
      const present = table.get(sources, project);
      if (present === null) continue;
      const source = { ...present, settings: { ...present.settings, ...given } };
      checkSettingsSize(source);
      table.put(sources, project, source);
    }
    const before = table.get(uploadRecords, project)?.settings;
    if ((files ?? profiles) !== undefined) steps.push((later) => restoreFiles(later, project, before));
    if (included !== undefined) table.put(includedRecords, project, included);
    const dirIn = (one: RecordTable): string => one.get(appOptionRecords, project)?.dir ?? '';
    const formerDir = dirIn(table);
    editAppOptions(table, queries, { project, options });
    const ownDir = dirIn(table);
    if (ownDir !== formerDir)
      steps.push((later) => {
        // Keeps a directory that someone else has set during the run.
        if (dirIn(later) !== ownDir) return false;
        editAppOptions(later, queries, { project, options: { dir: formerDir } });
        return true;
      });
    return (later: RecordTable) => steps.map((step) => step(later)).includes(true);
  });
}

/** Gives the uploads of an application their former compose files and profiles. false: they have those already. */
function restoreFiles(
  table: RecordTable,
  project: string,
  { files, profiles }: GitSettings = {},
): boolean {
  const present = table.get(uploadRecords, project);
  if (present === null) return false;
  const { files: _files, profiles: _profiles, ...others } = present.settings;
  const settings = { ...others, ...(files && { files }), ...(profiles && { profiles }) };
  if (isEqual(settings, present.settings)) return false;
  table.put(uploadRecords, project, { ...present, settings });
  return true;
}
