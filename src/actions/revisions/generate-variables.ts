import type { generateVariables } from '../../api/revisions.ts';
import { AppError } from '../../base/app-error.ts';
import { randomHexId } from '../../base/ids.ts';
import type { ValueOf } from '../../base/shape.ts';
import type { Queries } from '../../manager/queries.ts';
import type { VariableSet } from '../../model/revisions/variables.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { editVariables, variablesOf } from './variables.ts';
import { hostnamesOfProject } from '../../cluster/decide/locations/hostnames.ts';

type Body = ValueOf<typeof generateVariables.body.shape>;
type Request = { readonly project: string; readonly set?: VariableSet | undefined; readonly body: Body };

/** Gives each variable that has no value a random one. Errors: CLUSTER_PASSWORD_MISSING, BASE_LIMIT. */
export function storeGenerated(
  { records, queries, random }: ManagerContext,
  { project, set, body }: Request,
  { user }: Caller,
): Promise<void> {
  return records.edit((table) => {
    const present = variablesOf(queries, { project, set });
    const missing = body.names.filter(
      (name) => !Object.hasOwn(present, name) || present[name]?.value === '',
    );
    if (missing.length === 0) return;
    const data = existingData(queries, project, body);
    if (data !== undefined)
      throw new AppError({
        code: 'CLUSTER_PASSWORD_MISSING',
        message: `${project} has no variable ${missing.join(' and ')}, and ${data} may need the earlier value`,
        hint:
          'store the value that the data was created with, such as the one in your .env: ' +
          `flotilla env set ${project} --secret ${missing.map((name) => `${name}=VALUE`).join(' ')}; ` +
          'if a revision has used it, give `env set` the name with --from-revision NUMBER',
      });
    const generated = missing.map((name) => [
      name,
      { value: randomHexId(random), isSecret: true, isGenerated: true },
    ]);
    editVariables(table, queries, { project, set, user, changes: Object.fromEntries(generated) });
  });
}

function existingData(queries: Queries, project: string, body: Body): string | undefined {
  const volume = queries
    .all('volume')
    .find(
      (one) =>
        body.volumes.includes(one.name) &&
        one.desired === 'present' &&
        (one.projectName ?? project) === project,
    );
  if (volume !== undefined) return `the data in volume ${volume.name}`;
  const known = [
    ...queries.services(project).map((one) => one.name),
    ...hostnamesOfProject(queries.view(), project).map((one) => one.serviceName),
  ];
  const service = body.servicesWithPaths.find((one) => known.includes(one));
  return service === undefined ? undefined : `the data of service ${service}`;
}
