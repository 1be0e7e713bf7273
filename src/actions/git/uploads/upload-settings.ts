import type { GitSettings } from '../../../api/git.ts';
import type { UploadRequest } from '../../../api/uploads.ts';
import { badRequest } from '../../../base/bad-request.ts';
import { isEqual } from '../../../base/record.ts';
import { shellWord } from '../../../base/shell-word.ts';
import type { RecordTable } from '../../../manager/records.ts';
import { type AppOptions, appOptionRecords, mergedAppOptions } from '../../../model/app-options.ts';
import type { ManagerContext } from '../../context.ts';
import { editAppOptions } from '../../revisions/app-options.ts';
import { checkSettingsSize } from '../put-source.ts';
import { includedRecords, sourceRecords, tableOf, uploadRecords } from '../records.ts';
import { runningChoices } from '../running-choices.ts';
import type { UndoSettings, UploadRun } from './senders.ts';

type Input = { readonly project: string; readonly body: UploadRequest };
type DirChange = { readonly from: string; readonly to: string };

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

/** Stores the options of an upload for its own run, and for later ones. The trial also holds for pushes. */
export async function storeSettings(
  context: ManagerContext,
  input: Input,
  run: UploadRun,
): Promise<UndoSettings | undefined> {
  const { records, queries } = context;
  const { project, body } = input;
  const former = inheritedChoices(context, input, run);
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
    const before = table.get(uploadRecords, project)?.settings;
    if ((files ?? profiles) !== undefined) steps.push((later) => restoreFiles(later, project, before));
    const dirs = dirChangeOf(table, input);
    steps.push((later) => {
      const stored = later.get(appOptionRecords, project) ?? {};
      const change = undoingChange(stored, dirs, options?.databases);
      editAppOptions(later, queries, { project, options: change });
      return change !== undefined;
    });
    for (const sources of [uploadRecords, sourceRecords]) {
      const present = table.get(sources, project);
      if (present === null) continue;
      const source = { ...present, settings: { ...present.settings, ...given } };
      checkSettingsSize(source);
      table.put(sources, project, source);
    }
    if (included !== undefined) table.put(includedRecords, project, included);
    editAppOptions(table, queries, { project, options });
    const hasOwnChoice =
      dirs !== null || (body.files ?? body.profiles ?? options?.databases) !== undefined;
    return (later: RecordTable) => steps.map((step) => step(later)).includes(true) && hasOwnChoice;
  });
}

/** The `runningChoices` if they fit the upload. Otherwise, the run's log says why they don't. */
function inheritedChoices(
  { queries }: ManagerContext,
  input: Input,
  { hasFile, say }: UploadRun,
): Pick<GitSettings, 'files' | 'profiles'> {
  const running = runningChoices(queries, input.project);
  if (Object.keys(running).length === 0) return {};
  const missing =
    input.body.files === undefined ? running.files?.find((one) => !hasFile(one)) : undefined;
  if (missing === undefined && dirChangeOf(tableOf(queries), input) === null) return running;
  const reason = missing === undefined ? '--dir has changed' : `the upload has no ${missing}`;
  say(`The former --file and --profile are not used, because ${reason}`);
  return {};
}

/** The change that takes back the `--dir` and `--with` of an upload. What someone else has set meanwhile stays. */
function undoingChange(
  { dir = '', databases = [] }: AppOptions,
  dirs: DirChange | null,
  given: readonly string[] = [],
): AppOptions | undefined {
  const others = databases.filter((one) => !given.includes(one));
  const change = {
    ...(dir === dirs?.to && { dir: dirs.from }),
    ...(others.length < databases.length && { databases: ['', ...others] }),
  };
  return Object.keys(change).length === 0 ? undefined : change;
}

/** The directory of an application before and after an upload. null: it stays the same. */
function dirChangeOf(table: Pick<RecordTable, 'get'>, { project, body }: Input): DirChange | null {
  const from = table.get(appOptionRecords, project)?.dir ?? '';
  const to = mergedAppOptions({ dir: from }, body.options ?? {}).dir ?? '';
  return from === to ? null : { from, to };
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
