import type { GitSettings } from '../../api/git.ts';
import { isWithin, relativePath } from '../../base/absolute-path.ts';
import { workingRevision } from '../../cluster/decide/releases/begin-release.ts';
import { sourceOfRevision } from '../../cluster/decide/revisions/kept-source.ts';
import type { Queries } from '../../manager/queries.ts';
import { generatedFileOf } from '../../model/generated-keys.ts';
import { runRecords } from '../../model/git.ts';
import { sourceRecords, uploadRecords } from './records.ts';
import { storedAppOptions } from '../revisions/app-options.ts';
import { variablesOf } from '../revisions/variables.ts';

/**
 * Finds the `--file` and `--profile` that a run has given the running revision. The first `deploy` goes on with them
 * if their record is gone, as after `git rm` or a restore on another server. Otherwise, this finds nothing.
 */
export function runningChoices(
  queries: Queries,
  project: string,
): Pick<GitSettings, 'files' | 'profiles'> {
  const { files: named, profiles: enabled } =
    queries.record(uploadRecords, project)?.value.settings ?? {};
  const hasDeployed =
    queries.record(runRecords, project)?.value.some((one) => one.state === 'deployed') === true;
  const hasChoices = named !== undefined || enabled !== undefined;
  const hasRepository = queries.record(sourceRecords, project) !== null;
  if (hasDeployed || hasChoices || hasRepository) return {};
  const revision = workingRevision(queries.view(), project);
  const source = revision && sourceOfRevision(queries.view(), revision);
  if (source == null || revision?.commit === undefined || generatedFileOf(source) !== undefined)
    return {};
  const top = source.checkoutDir ?? source.workingDir;
  const files = source.configFiles.flatMap((one) => (isWithin(top, one) ? relativePath(top, one) : []));
  const { dir = '.' } = storedAppOptions(queries, project);
  const isUsual = /^(?:docker-)?compose\.ya?ml$/.test(files.join().replace(`${dir}/`, ''));
  const variables = variablesOf(queries, { project });
  return {
    ...(!isUsual && !('COMPOSE_FILE' in variables) && { files }),
    ...(source.profiles.length > 0 &&
      !('COMPOSE_PROFILES' in variables) && { profiles: source.profiles }),
  };
}
