import type { Diagnostic } from '../../base/diagnostic.ts';
import type { Project, Service } from '../../model/project.ts';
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
    const lack = service && lackOf(service);
    if (lack == null) return [];
    return [
      {
        severity: 'error',
        code: 'CLUSTER_KEY_REFUSED',
        message: `service ${name}: ${lack.reason}`,
        hint: lack.hint,
        line: 0,
        column: 0,
        path: `services.${name}.${lack.key}`,
      },
    ];
  });
}

function lackOf({
  image = '',
  build,
  provider,
}: Service): Record<'key' | 'reason' | 'hint', string> | null {
  if (provider !== undefined)
    return {
      key: 'provider',
      reason: 'only the command can run its provider',
      hint: 'flotilla compose up',
    };
  if (image !== '') return null;
  return build === undefined
    ? { key: 'image', reason: 'it has no image', hint: 'name an image in its definition' }
    : { key: 'build', reason: 'its image has not been built yet', hint: 'flotilla compose build' };
}
