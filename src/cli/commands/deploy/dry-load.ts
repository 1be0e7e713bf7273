import { join, normalize, relative } from 'node:path';
import type { KnownCode } from '../../../api/uploads.ts';
import { listVariables } from '../../../api/revisions.ts';
import { withParents } from '../../../base/absolute-path.ts';
import { isAppError } from '../../../base/app-error.ts';
import { chooseComposeFile } from '../../../deploy/commit/commit-files.ts';
import { describeProject } from '../../../deploy/commit/describe-project.ts';
import type { Reporting } from '../../../deploy/events.ts';
import { loadCheckout } from '../../../deploy/commit/load-checkout.ts';
import { overrideOf } from '../../../deploy/revisions/open-source.ts';
import { sourceFolder } from '../../../deploy/source-folder.ts';
import type { Upload } from '../../../deploy/upload/read-checkout.ts';
import type { Folder } from '../../../init/recipe.ts';
import { generatedName } from '../../../model/generated-keys.ts';
import type { RevisionSource } from '../../../model/revisions/revision-source.ts';
import type { RunInputs } from '../../../model/run-inputs.ts';
import type { Target } from '../../application/application.ts';
import { type ComposeFile, composeFilesOf } from '../../application/check-name.ts';
import type { ApiClient } from '../../context.ts';
import { withStandIns } from './left-out.ts';

/** `variables`: those that the deployment would store first. */
export type DryOrder = {
  readonly upload: Upload;
  readonly code: KnownCode;
  readonly inputs: RunInputs | undefined;
  readonly variables: Readonly<Record<string, string>>;
  readonly running: RevisionSource | undefined;
};

/** `built`: the services whose images a run would build. */
export type DryLoaded = { readonly files: readonly ComposeFile[]; readonly built: readonly string[] };

/** Chooses and loads the compose files as a run would, and yields what it would say. Errors: CLI_NO_COMPOSE_FILE. */
export async function* loadAsRun(
  client: ApiClient,
  target: Target,
  order: DryOrder,
): Reporting<DryLoaded> {
  const { name: project, directory: dir } = target;
  const { upload, code, inputs, running } = order;
  const job = {
    projectName: project,
    owner: project,
    dir,
    files: code.files,
    isUpload: true,
    skipsOverride: true,
    inputs,
    override: await overrideOf(project, client),
    variables: {
      ...withStandIns(await client.call(listVariables, { project })),
      ...Object.fromEntries(Object.entries(order.variables).map(([name, value]) => [name, { value }])),
    },
    testVariables: await client.call(listVariables, { project, set: 'tests' }),
    formerVariables: running?.given,
  };
  const top = sentFolder(upload);
  const { source, generatedText } = yield* chooseComposeFile(
    {
      ...job,
      cwd: dir,
      checkoutDir: dir,
      origin: 'upload',
      env: { ...inputs?.variables, FLOTILLA_COMMIT: '0' },
      file: code.files,
      profile: code.profiles,
      leftOut: running?.leftOut ?? [],
    },
    { ...job, top, client, options: code.options },
  );
  const files =
    generatedText === undefined
      ? await composeFilesOf(target, { ...code, files: [...(source.file ?? [])] })
      : [{ path: join(dir, generatedName), text: generatedText }];
  // Git ignores most env files, so they stay on this machine.
  const isUnsent = (path: string): boolean =>
    path.endsWith('.env') && top.text(relative(dir, path)) === null;
  const fileAt: typeof source.fileAt = (path) =>
    isUnsent(path) ? { kind: 'missing' } : source.fileAt?.(path);
  try {
    const loaded = yield* loadCheckout({ ...source, fileAt }, [], { owner: project, client: null });
    yield* describeProject(job, loaded, client);
    const services = Object.entries(loaded.deployment.project.services);
    return { files, built: services.flatMap(([name, { build }]) => (build === undefined ? [] : name)) };
  } catch (error) {
    if (!isAppError(error) || error.reasons.length === 0) throw error;
    yield { kind: 'diagnostics', diagnostics: error.reasons, sources: {} };
    return { files, built: [] };
  }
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
