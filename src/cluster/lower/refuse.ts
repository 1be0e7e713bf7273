import type { Diagnostic } from '../../base/diagnostic.ts';
import type { Project } from '../../model/project.ts';
import { checkSupport, supportDiagnostics } from '../../model/support/check.ts';

/**
 * Finds all unsupported keys in the selected services and in the networks, volumes, secrets and configs that
 * they use, by the laptop's column in model/support. Out: an error for each, and a warning for each value
 * that has no effect. Paths refer to the model.
 */
export function refuse(project: Project, serviceNames: readonly string[]): Diagnostic[] {
  return [
    ...supportDiagnostics(checkSupport(project, { target: 'laptop', services: serviceNames })),
    ...withoutImage(project, serviceNames),
  ];
}

/** The client builds the images and runs the providers before it deploys, and sends the results. */
function withoutImage(project: Project, serviceNames: Iterable<string>): readonly Diagnostic[] {
  return [...serviceNames].flatMap((name): Diagnostic[] => {
    const service = project.services[name];
    const isProvided = service?.provider !== undefined;
    if (!isProvided && (service?.build === undefined || (service.image ?? '') !== '')) return [];
    const reason = isProvided
      ? 'only the command can run its provider'
      : 'its image has not been built yet';
    return [
      {
        severity: 'error',
        code: 'CLUSTER_KEY_REFUSED',
        message: `service ${name}: ${reason}`,
        hint: isProvided ? 'flotilla compose up' : 'flotilla compose build',
        line: 0,
        column: 0,
        path: `services.${name}.${isProvided ? 'provider' : 'build'}`,
      },
    ];
  });
}
