import { type RegistryLogin, registryLogin } from '../../api/image-transfers.ts';
import { isRecord, parseJson } from '../../base/record.ts';
import { parseTolerant } from '../../base/shape.ts';
import { keptLogins } from '../../manager/kept-logins.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Context } from '../context.ts';
import { gitSourceOf } from '../git/records.ts';

/**
 * The logins for a deployment. One that is made from a revision, as in the editor, also gets those of the application:
 * the caller's come first, then its repository's, then those that its services have.
 */
export function loginsFor(
  { queries }: Pick<Context, 'queries'>,
  {
    deployment,
    logins = [],
  }: { readonly deployment: Deployment; readonly logins?: readonly RegistryLogin[] | undefined },
): readonly RegistryLogin[] {
  return deployment.redeploy === undefined
    ? logins
    : loginsOfApplication({ queries }, deployment.project, logins);
}

export function loginsOfApplication(
  { queries }: Pick<Context, 'queries'>,
  project: Deployment['project'],
  logins: readonly RegistryLogin[] = [],
): readonly RegistryLogin[] {
  const kept = [...keptLogins(queries, project)].flatMap(([registry, json]) => {
    const fields = parseJson(json);
    const parsed = parseTolerant(registryLogin, isRecord(fields) && { ...fields, registry }, 'login');
    return parsed.kind === 'parsed' ? parsed.value : [];
  });
  const ofRepository = gitSourceOf(queries, project.name)?.settings.logins ?? [];
  return [...new Map([...kept, ...ofRepository, ...logins].map((one) => [one.registry, one])).values()];
}
