import { isAppError } from '../base/app-error.ts';
import type { ProjectSource } from '../deploy/load-project.ts';
import { openSource } from '../deploy/revisions/open-source.ts';
import type { CliContext } from './context.ts';

export type Context = Partial<Pick<CliContext, 'daemonIfRunning'>> & {
  readonly env: CliContext['env'];
  readonly err: { readonly write: (text: string) => void };
};

/**
 * Adds the variables of the application, or its revision, for commands that also work without a daemon. They start
 * none, and go on with the files alone if the daemon doesn't tell.
 */
export async function withStored(context: Context, source: ProjectSource): Promise<ProjectSource> {
  const goOn = (error: unknown): Record<string, never> => {
    if (!isAppError(error)) throw error;
    context.err.write(`warning: the variables of the application are not used: ${error.message}\n`);
    return {};
  };
  const client = await context.daemonIfRunning?.().catch((error: unknown) => {
    // A user who may not open the socket has no applications there.
    if (!isAppError(error, 'WIRE_DENIED')) goOn(error);
    return null;
  });
  if (client == null) return source;
  const events = openSource(source, client, goOn);
  for (let next = await events.next(); ; next = await events.next()) {
    if (next.done === true) return next.value;
    if (next.value.kind === 'warning') context.err.write(`warning: ${next.value.message}\n`);
  }
}
