import { AppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import {
  type Autoscale,
  autoscaleKey,
  autoscaleOf,
  autoscaleProblems,
  withinRange,
} from '../../model/services/autoscale.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { Service } from '../../model/project.ts';
import { refuseReplicas } from '../decide/replicas.ts';
import { problem } from '../decide/stack-objects.ts';
import { servicesOfProject, type View } from '../state/view.ts';

/**
 * Gives each autoscaled service the number of containers that it has, within its range: also in a rollback, which
 * doesn't change the load. A number that the command names, or that has changed in the file, takes precedence.
 */
export function withAutoscaledCounts(view: View, deployment: PreparedDeployment): PreparedDeployment {
  const { project, options, versions, restores, run } = deployment;
  const counts = Object.entries(project.services).flatMap(([name, spec]) => {
    const autoscale = name === run?.service ? null : autoscaleOf(spec);
    if (autoscale === null) return [];
    const existing = servicesOfProject(view, project.name).find(
      (one) => one.name === name && one.desired !== 'removed',
    );
    const isRollback = (versions?.[name] ?? restores) !== undefined;
    const asked = options.scale[name];
    if (!isRollback && asked !== undefined && asked !== existing?.replicas) return [];
    const isKept = isRollback || (existing !== undefined && countIn(existing.spec) === countIn(spec));
    const count = (isKept ? undefined : countIn(spec)) ?? existing?.replicas ?? autoscale.min;
    return [[name, withinRange(autoscale, count)] as const];
  });
  if (counts.length === 0) return deployment;
  const scale = { ...options.scale, ...Object.fromEntries(counts) };
  return { ...deployment, options: { ...options, scale } };
}

function countIn({ scale, deploy }: Service): number | undefined {
  return scale ?? deploy?.replicas;
}

/** The loader has made the first of these checks, but the API takes projects from any client. */
export function checkAutoscale(
  { options, run }: PreparedDeployment,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  return chosen.flatMap(([name, spec]) => {
    if (name === run?.service) return [];
    const at = `services.${name}`;
    const mistakes = autoscaleProblems(spec).map(({ path, message, hint }) =>
      problem({
        code: 'CLUSTER_KEY_REFUSED',
        message: `service ${name}: ${message}`,
        hint,
        path: [at, ...path].join('.'),
      }),
    );
    const autoscale = autoscaleOf(spec);
    if (autoscale === null || mistakes.length > 0) return mistakes;
    const outside = outsideRange(name, autoscale, options.scale[name] ?? autoscale.min);
    return [
      ...refuseReplicas(name, spec, autoscale.max),
      ...(outside === null ? [] : [problem({ ...outside, path: `${at}.${autoscaleKey}` })]),
    ];
  });
}

/** Errors: CLUSTER_SCALE_REFUSED, if `scale` asks for a number that the autoscaler would undo at once. */
export function requireInRange(name: string, spec: Service, replicas: number): void {
  const autoscale = autoscaleOf(spec);
  const outside = autoscale === null ? null : outsideRange(name, autoscale, replicas);
  if (outside !== null) throw new AppError(outside);
}

function outsideRange(
  name: string,
  autoscale: Autoscale,
  replicas: number,
): { readonly code: 'CLUSTER_SCALE_REFUSED'; readonly message: string; readonly hint: string } | null {
  if (withinRange(autoscale, replicas) === replicas) return null;
  return {
    code: 'CLUSTER_SCALE_REFUSED',
    message: `service ${name}: ${autoscaleKey} allows ${autoscale.min} to ${autoscale.max} containers, not ${replicas}`,
    hint: replicas === 0 ? `flotilla compose stop ${name}` : 'change min or max in the compose file',
  };
}
