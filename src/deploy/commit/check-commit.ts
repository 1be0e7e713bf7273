import { isAppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { problemAt, refusalOf } from '../../base/refusal.ts';
import type { Access } from '../access.ts';
import { buildServices, noBuildFlags } from '../build/build-services.ts';
import { deployLoaded } from '../deploy.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { locatedError } from '../project-error.ts';
import { refuseMergedDatabases } from './merged-databases.ts';

/** A check of a build can't succeed before the images that it starts from are built, so only these errors count. */
const buildRefusals = /^(?:DAEMON_NOT_PERMITTED|ENGINE_BUILD_NOT_ALLOWED|CLI_USAGE|CLI_BUILD_CONTEXT)$/;

/**
 * Builds take minutes, so everything that would be refused during or after them is refused before, and all at once.
 * `tested`: the project with the test service. Errors: ProjectError.
 */
export async function* checkCommit(
  { loaded, tested }: { readonly loaded: LoadedProject; readonly tested: LoadedProject | null },
  access: Access,
): Reporting {
  await refuseMergedDatabases(loaded, access.client);
  const reasons = new Map<string, Diagnostic>();
  const note = (error: unknown, path: string): void => {
    if (!isAppError(error) || access.signal?.aborted === true) throw error;
    for (const one of error.reasons.length > 0 ? error.reasons : [problemAt(path, error)])
      reasons.set(`${one.path} ${one.message}`, one);
  };
  const plan = { ...access, mode: 'plan', deployment: { removeOrphans: true }, build: false } as const;
  try {
    // The deployment itself has the same warnings about mounts.
    for await (const event of deployLoaded(loaded, plan, access.client))
      if (event.kind !== 'diagnostics') yield event;
  } catch (error) {
    note(error, 'services');
  }
  const { services } = loaded.deployment.project;
  const builds = [loaded, ...(tested === null ? [] : [tested])].flatMap((of) =>
    Object.entries(of.deployment.project.services)
      .filter(
        ([name, { build }]) => build !== undefined && (of === loaded || services[name] === undefined),
      )
      .map(([name]) => ({ of, name })),
  );
  for (const { of, name } of builds)
    try {
      for await (const _ of buildServices(
        of,
        { names: [name], flags: { ...noBuildFlags, check: true } },
        access,
      ));
    } catch (error) {
      if (!isAppError(error) || buildRefusals.test(error.code)) note(error, `services.${name}.build`);
    }
  if (reasons.size > 0)
    throw locatedError(refusalOf([...reasons.values()].map(withOwnHint)), loaded.files);
}

/** The log of the run ends with one command for all permits. */
function withOwnHint(reason: Diagnostic): Diagnostic {
  if (reason.fact?.kind !== 'permit-missing') return reason;
  return { ...reason, hint: `${reason.fact.advice}give the permit ${reason.fact.permit}` };
}
