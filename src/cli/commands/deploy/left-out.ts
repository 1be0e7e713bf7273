import { basename, join, relative } from 'node:path';
import { listVariables } from '../../../api/revisions.ts';
import type { KnownCode } from '../../../api/uploads.ts';
import { withParents } from '../../../base/absolute-path.ts';
import { firstOf } from '../../../base/units.ts';
import { lastOf } from '../../../deploy/events.ts';
import type { LoadedProject } from '../../../deploy/load-project.ts';
import { runningFiles } from '../../../deploy/mounts/laptop-files.ts';
import { hasRealFiles, isOfProject, mountsOf } from '../../../deploy/mounts/project-mounts.ts';
import type { Upload } from '../../../deploy/upload/read-checkout.ts';
import { sourcesOf } from '../../../model/data/mount-kinds.ts';
import { placeholders } from '../../../model/data/sent-files.ts';
import type { Variables } from '../../../model/revisions/variables.ts';
import { isLoaderVariable, type RunInputs } from '../../../model/run-inputs.ts';
import { entriesIn } from '../../../os/compose-host.ts';
import { ignoresAny } from '../../../os/paths/checkout-files.ts';
import type { Target } from '../../application/application.ts';
import { composeFilesOf } from '../../application/check-name.ts';
import { orNull } from '../../application/or-null.ts';
import { includeFlags } from './included-paths.ts';
import { pathsAboveWarnings } from './paths-above.ts';
import type { CliContext } from '../../context.ts';

type Order = {
  readonly upload: Upload;
  readonly code: KnownCode;
  readonly inputs: RunInputs | undefined;
};

/** `ignoredMounts`: the read-only mounts that get no files because Git ignores them. */
export type LeftOut = Readonly<Record<'warnings' | 'ignoredMounts', readonly string[]>>;

const nothing: LeftOut = { warnings: [], ignoredMounts: [] };

/** Finds what the compose files would get on this machine, but not on the server: variables, and files. */
export async function findLeftOut(
  context: CliContext,
  target: Target,
  { upload, code, inputs }: Order,
): Promise<LeftOut> {
  const { name: project, directory } = target;
  const files = await composeFilesOf(target, code);
  // Loading takes time, so it needs a word that can lead to a variable or a path.
  const isLead = (word: string): boolean =>
    ['volumes', 'include', 'extends', '..'].includes(word) || context.env[word] !== undefined;
  if (!files.some(({ text }) => text.match(/\w+|\.\./g)?.some(isLead))) return nothing;
  const stored = (await (await context.daemon()).call(listVariables, { project }).catch(orNull)) ?? {};
  const source = {
    cwd: directory,
    checkoutDir: directory,
    projectName: project,
    file: files.map((one) => one.path),
    profile: code.profiles,
    env: { ...context.env, ...inputs?.variables },
    variables: withStandIns(stored),
  };
  const { loadGenerating } = await import('../../../deploy/revisions/generated-variables.ts');
  // The run reports the errors of the files.
  const loaded = await lastOf(
    loadGenerating(source, { services: [], skipsEnvFiles: true }, { client: null }),
  ).catch(orNull);
  if (loaded === null) return nothing;
  const isLeftOut = (name: string): boolean =>
    context.env[name] !== undefined &&
    context.env[name] !== stored[name]?.value &&
    stored[name]?.isSecret !== true &&
    inputs?.variables?.[name] === undefined &&
    !isLoaderVariable(name);
  const [names, paths] = [[...loaded.found.used].filter(isLeftOut), unsentInMounts(loaded, upload)];
  const flags = includeFlags(paths.slice(0, 1), context.cwd, target);
  const { variableHint } = await import('../../../deploy/variable-hint.ts');
  const warnings = await pathsAboveWarnings(context, target, { loaded, files });
  if (names.length > 0)
    warnings.push(
      `the compose files use ${firstOf(names)}, but your shell's variables are not sent. ` +
        variableHint(names, loaded),
    );
  if (paths.length > 0)
    warnings.push(
      `these ignored directories are mounted, but not sent: ${firstOf(paths)}. To send one: flotilla deploy ${flags}`,
    );
  return { warnings, ignoredMounts: await ignoredMountsOf(context, loaded, { upload, code }) };
}

/** The server lists secrets without their values, but a required variable needs some value. */
export function withStandIns(stored: Variables): Variables {
  return Object.fromEntries(
    Object.entries(stored).map(([name, one]) => [
      name,
      one.isSecret === true ? { ...one, value: '1' } : one,
    ]),
  );
}

/** Lists the read-only mounts without sent files, if Git ignores one of the files that they run with. */
async function ignoredMountsOf(
  context: CliContext,
  loaded: LoadedProject,
  { upload, code: { included = [] } }: Omit<Order, 'inputs'>,
): Promise<string[]> {
  const { directory } = upload;
  const tops = sourcesOf(mountsOf(loaded.deployment), 'source').map((one) => relative(directory, one));
  if (tops.length === 0) return [];
  const withCode = pathsWithCode(upload);
  const empty = tops.filter(
    (path) =>
      !withCode.has(path) &&
      !path.startsWith('..') &&
      !withParents(path).some((one) => included.includes(one)),
  );
  const ignored: string[] = [];
  for (const path of empty) {
    const source = join(directory, path);
    if (!hasRealFiles(source) && !(await ignoresAny(directory, [`${path}/`], context))) continue;
    const names = await runningFiles(loaded, source, { client: await context.daemon() });
    if (
      await ignoresAny(
        directory,
        names.map((name) => join(path, name)),
        context,
      )
    )
      ignored.push(path);
  }
  return ignored;
}

/** Lists the sent files that are no placeholders, and their directories. */
function pathsWithCode({ groups }: Upload): Set<string> {
  const names = groups.flatMap((one) => one.entries.map(({ name }) => name));
  return new Set(['', ...names.filter((one) => !placeholders.has(basename(one))).flatMap(withParents)]);
}

/** Lists the directories that stay behind in mounts whose other files travel. The run names the empty mounts. */
function unsentInMounts({ deployment }: LoadedProject, upload: Upload): string[] {
  const { directory, groups } = upload;
  const tops = mountsOf(deployment)
    .filter(isOfProject)
    .map((one) => relative(directory, one.source));
  if (tops.length === 0) return [];
  const names = groups.flatMap((one) => one.entries.map(({ name }) => name));
  const sent = new Set(['', ...names.flatMap(withParents)]);
  const withCode = pathsWithCode(upload);
  const dirs = new Set(tops.filter((one) => withCode.has(one)));
  const unsent: string[] = [];
  for (const dir of dirs)
    for (const entry of entriesIn(join(directory, dir))) {
      const path = join(dir, entry.name);
      if (!entry.isDirectory() || entry.name === '.git' || tops.includes(path)) continue;
      if (withCode.has(path)) dirs.add(path);
      else if (!sent.has(path) && entriesIn(join(directory, path)).length > 0) unsent.push(path);
    }
  return unsent;
}
