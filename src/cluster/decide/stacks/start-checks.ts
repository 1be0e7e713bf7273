import { AppError } from '../../../base/app-error.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { isVacant } from '../facts.ts';

type Start = {
  readonly projectName: string;
  /** As the command names them; none means all. */
  readonly services: readonly string[];
  readonly fileServices?: readonly string[] | null;
  readonly isAlone?: boolean;
};

/**
 * `start` creates no container, so it fails if one is missing. `chosen`: the deployed services that it would start.
 * Errors: CLUSTER_SERVICE_NOT_FOUND, CLUSTER_DEPENDENCY_FAILED.
 */
export function checkStart(view: View, chosen: readonly ServiceObject[], start: Start): void {
  const { projectName, services: named } = start;
  const present = new Set(chosen.filter((one) => !isVacant(one)).map((one) => one.name));
  const deployed = Object.keys(revisionsOfProject(view, projectName)[0]?.services ?? {});
  const wanted = named.length === 0 && present.size === 0 ? (start.fileServices ?? deployed) : named;
  const missing = wanted.filter((name) => !present.has(name));
  if (missing.length > 0)
    throw new AppError({
      code: 'CLUSTER_SERVICE_NOT_FOUND',
      message: `service "${missing[0]}" has no container to start`,
      hint: `flotilla compose up -d ${missing.join(' ')}`,
    });
  if (start.isAlone === true) return;
  // A dependency is not missed if `up --no-deps` has left it out, or if the file doesn't have it any more.
  // Nor is a job that was removed after its end.
  const isInFile = (name: string): boolean => start.fileServices?.includes(name) !== false;
  const lost = new Set(deployed.filter((name) => !present.has(name) && isInFile(name)));
  for (const { name, spec } of chosen.filter((one) => present.has(one.name)))
    for (const [dependency, { condition, required }] of Object.entries(spec.depends_on ?? {}))
      if (required && condition === 'service_healthy' && lost.has(dependency))
        throw new AppError({
          code: 'CLUSTER_DEPENDENCY_FAILED',
          message: `${name} is missing dependency ${dependency}`,
          hint: `flotilla compose up -d ${name}`,
        });
}
