import { readVariables } from '../../api/revisions.ts';
import { inspectCode, type KnownCode } from '../../api/uploads.ts';
import { shellWord } from '../../base/shell-word.ts';
import { appOptionRows } from '../../model/app-options.ts';
import { secretSpellings } from '../../model/revisions/secret-spellings.ts';
import { usualTrialMs } from '../../model/revisions/trial.ts';
import type { CliContext } from '../context.ts';
import { note } from '../remote/announce.ts';
import { orNull } from './or-null.ts';

/** Asks what the server remembers of an application. An older server, or one that refuses, remembers nothing. */
export async function knownCodeOf(
  context: CliContext,
  project: string,
  { withRollback }: { readonly withRollback?: true } = {},
): Promise<KnownCode> {
  const known = await (
    await context.daemon()
  )
    .call(inspectCode, { project, withRollback })
    .catch(orNull);
  return known ?? { files: [], profiles: [] };
}

/** Names the options that a deployment of the application gets, if it has any. Its stored secrets are hidden. */
export async function noteOptions(context: CliContext, project: string, code: KnownCode): Promise<void> {
  const { buildCommand, startCommand, migrateCommand } = code.options ?? {};
  const hasCommand = [buildCommand, startCommand, migrateCommand].some(Boolean);
  const stored = hasCommand
    ? await (await context.daemon()).call(readVariables, { project }).catch(orNull)
    : null;
  const secrets = Object.values(stored ?? {}).flatMap((one) => (one.isSecret === true ? one.value : []));
  const line = secretSpellings(secrets).reduce(
    (shown, one) => shown.replaceAll(one, '***'),
    flagsOf(code).join(' '),
  );
  if (line !== '') note(context, `Deploy options of ${project}: ${line}`);
}

/** Writes options as the words of `deploy`. */
function flagsOf({
  files,
  profiles,
  included = [],
  trialMs = usualTrialMs,
  options = {},
}: KnownCode): string[] {
  return [
    ...files.flatMap((one) => ['--file', one]),
    ...profiles.flatMap((one) => ['--profile', one]),
    ...included.flatMap((one) => ['--include', one]),
    ...(trialMs === usualTrialMs ? [] : ['--trial', `${trialMs / 1000}s`]),
    ...appOptionRows.flatMap(({ key, flag }) =>
      [options[key] ?? []].flat().flatMap((one) => [flag, String(one)]),
    ),
  ].map(shellWord);
}
