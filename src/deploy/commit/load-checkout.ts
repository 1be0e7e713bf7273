import { isAppError } from '../../base/app-error.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject, ProjectSource } from '../load-project.ts';
import { type Generating, loadGenerating } from '../revisions/generated-variables.ts';
import { withHints } from './log-lines.ts';

const uncommittedPage = 'see "Files that must not be committed" in docs/override.md';

/**
 * Loads the project of a run. A run has no shell, and `.env` is not to be committed, so the hints for missing variables
 * name `flotilla env set`. `owner`: the words that follow that command.
 */
export async function* loadCheckout(
  source: ProjectSource,
  services: readonly string[],
  { owner, ...generating }: Generating & { readonly owner: string },
): Reporting<LoadedProject> {
  try {
    return yield* loadGenerating(source, { services, contents: { withDependencies: true } }, generating);
  } catch (error) {
    if (!isAppError(error) || error.reasons.length === 0) throw error;
    const set = `flotilla env set ${owner}`;
    throw withHints(error, (hint, fact, reason) => {
      if (fact?.kind === 'variable-required')
        return source.origin === 'upload' && reason?.path?.endsWith('.image') === true
          ? `flotilla deploy --var ${fact.name}=VALUE`
          : `${set} ${fact.name}=VALUE`;
      if (fact?.kind === 'env-file-missing')
        return (
          `commit it; or store its variables (${set} --env-file FILE), and give the service ` +
          `\`env_file: !override [.env]\` in the override file: ${uncommittedPage}`
        );
      if (reason?.code === 'CLI_FILE_UNREADABLE' && fact === undefined)
        return (
          `${hint}; if it must not be committed, store it as a variable, and name that in the override ` +
          `file: ${uncommittedPage}`
        );
      return fact?.kind === 'dotenv-missing' ? `store its variables: ${set} --env-file FILE` : hint;
    });
  }
}
