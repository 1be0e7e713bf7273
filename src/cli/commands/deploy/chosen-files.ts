import { join, normalize } from 'node:path';
import type { KnownCode } from '../../../api/uploads.ts';
import { listVariables } from '../../../api/revisions.ts';
import { withParents } from '../../../base/absolute-path.ts';
import { chooseComposeFile } from '../../../deploy/commit/commit-files.ts';
import { overrideOf } from '../../../deploy/revisions/open-source.ts';
import { sourceFolder } from '../../../deploy/source-folder.ts';
import type { Upload } from '../../../deploy/upload/read-checkout.ts';
import type { Folder } from '../../../init/recipe.ts';
import { generatedName } from '../../../model/generated-keys.ts';
import type { Target } from '../../application/application.ts';
import { type ComposeFile, composeFilesOf } from '../../application/check-name.ts';
import type { ApiClient } from '../../context.ts';

/** `variables`: the names of those that the deployment would store first. */
export type DryOrder = {
  readonly upload: Upload;
  readonly code: KnownCode;
  readonly variables: readonly string[];
};

/** Chooses or generates the compose files as a run would. `lines`: what it would say. Errors: CLI_NO_COMPOSE_FILE. */
export async function chosenFiles(
  client: ApiClient,
  target: Target,
  { upload, code, variables }: DryOrder,
): Promise<{ readonly files: readonly ComposeFile[]; readonly lines: readonly string[] }> {
  const { name: project, directory } = target;
  const stored = await client.call(listVariables, { project, set: 'production' });
  const choosing = chooseComposeFile(
    {
      cwd: directory,
      checkoutDir: directory,
      env: {},
      variables: { ...Object.fromEntries(variables.map((name) => [name, { value: '' }])), ...stored },
      override: await overrideOf(project, client),
      projectName: project,
      file: code.files,
      skipsOverride: true,
    },
    { owner: project, top: sentFolder(upload), client, options: code.options, isUpload: true },
  );
  const lines: string[] = [];
  let step = await choosing.next();
  for (; step.done !== true; step = await choosing.next())
    if (step.value.kind === 'note') lines.push(...step.value.text.split('\n'));
    else if (step.value.kind === 'warning') lines.push(`warning: ${step.value.message}`);
  const { source, generatedText } = step.value;
  const files =
    generatedText === undefined
      ? await composeFilesOf(target, { ...code, files: [...(source.file ?? [])] })
      : [{ path: join(directory, generatedName), text: generatedText }];
  return { files, lines };
}

/** The checkout without the files that stay on this machine. */
function sentFolder({ directory, groups }: Upload): Folder {
  const whole = sourceFolder(directory);
  const sent = new Set(groups.flatMap((one) => one.entries).flatMap((one) => withParents(one.name)));
  return {
    names: (path) => whole.names(path).filter((name) => sent.has(join(path, name))),
    text: (path) => (sent.has(normalize(path)) ? whole.text(path) : null),
  };
}
