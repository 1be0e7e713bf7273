import type { Operation } from '../../api/operation.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { changedProject, note } from '../remote/announce.ts';
import { remoteContextNames } from '../remote/contexts.ts';
import { targetOf } from './application.ts';
import { knownCodeOf, noteOptions } from './known-code.ts';

/** Wraps a client, so that `nameTarget` comes before the first change of the command's application. */
export function namingTarget(client: ApiClient, context: CliContext): ApiClient {
  const before = async (operation: Operation, input: unknown): Promise<void> => {
    if (changedProject(operation, input) === context.application?.name) await nameTarget(context);
  };
  return {
    ...client,
    async call(operation, input, signal) {
      await before(operation, input);
      return client.call(operation, input, signal);
    },
    async *events(operation, input, signal) {
      await before(operation, input);
      yield* client.events(operation, input, signal);
    },
  };
}

/**
 * Names the server, the application and its remembered options, once. A user without other servers needs none of
 * them. It also warns if the directory has chosen an application whose code comes from elsewhere. Errors: those of
 * `checkPart`.
 */
export function nameTarget(context: CliContext): Promise<void> {
  return (context.targetNamed ??= printTarget(context));
}

async function printTarget(context: CliContext): Promise<void> {
  if (context.application === undefined) return;
  const { name, isGiven } = context.application;
  if (!isGiven) await (await import('./check-part.ts')).checkPart(context);
  const { machine } = await context.daemon();
  const hasServers = machine !== undefined || remoteContextNames(context.env).length > 0;
  if (!hasServers && isGiven) return;
  if (machine !== undefined) machine.announce(name);
  else if (hasServers) note(context, `${name} on this machine`);
  const known = await knownCodeOf(context, name);
  if (hasServers) await noteOptions(context, name, known);
  if (isGiven) return;
  const { warnOfOtherOrigin } = await import('./check-origin.ts');
  await warnOfOtherOrigin(context, await targetOf(context, {}), known);
}
