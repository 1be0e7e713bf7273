import { createContainer } from '../../api/runs.ts';
import { AppError } from '../../base/app-error.ts';
import { noSuch } from '../../base/error-fact.ts';
import type { Queries } from '../../manager/queries.ts';
import { projectLabel, serviceLabel } from '../../model/services/compose-labels.ts';
import type { Deployment, StandaloneContainer } from '../../model/deployment.ts';
import type { ServiceVersion } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import { type Action, managerAction } from '../action.ts';
import type { ManagerContext } from '../context.ts';
import { up } from '../projects/deployment/up.ts';
import { checkFreeName } from './free-name.ts';
import { rollBack } from './runs.ts';
import { standaloneDeployment } from './standalone-deployment.ts';

const slotLabel = 'io.flotilla.slot';

/** A container for another tool. As in Docker, it never pulls, and its ports are only on this node. */
export const createContainerAction: Action = managerAction(
  createContainer,
  async (context, { body }, caller) => {
    const { container } = body;
    await check(context, container);
    // A client that disconnects finds the container later, or nothing.
    const { signal } = new AbortController();
    const source = clonedVersion(context.queries, container.service);
    const labels = Object.entries(container.service.labels ?? {}).filter(
      ([name]) => !name.startsWith('io.flotilla.'),
    );
    // A clone names the runtime that `inspect` has shown.
    const { runtime, ...rest } = container.service;
    const own = runtime === undefined || runtime === context.engine.info().runtime ? {} : { runtime };
    const service = { ...rest, ...own, labels: Object.fromEntries(labels), pull_policy: 'never' };
    const call = { signal, credentials: undefined, report: () => undefined, portMode: 'host' } as const;
    const plain = await standaloneDeployment(context, { ...container, service }, call);
    const deployment = source === undefined ? plain : withFilesOf(context.queries, source, plain);
    const warnings: string[] = [];
    try {
      const options = { ...deployment.options, noStart: true };
      for await (const event of up(
        context,
        { ...caller, signal },
        { ...deployment, options },
        { goal: 'created' },
      ))
        if (event.kind === 'warning') warnings.push(event.message);
    } catch (error) {
      await rollBack(context, deployment);
      throw error;
    }
    const [task] = context.queries.tasks(deployment.project.name);
    if (task !== undefined) return { id: task.containerId, warnings };
    throw new AppError({
      code: 'CLUSTER_OVERRULED',
      message: 'another command has removed the container',
    });
  },
);

async function check(context: ManagerContext, { name, service }: StandaloneContainer): Promise<void> {
  const { engine, queries } = context;
  if ((await engine.images.get(service.image ?? '')) === null)
    throw new AppError({ code: 'DAEMON_IMAGE_NOT_FOUND', ...noSuch('image', service.image ?? '') });
  if (name !== null) checkFreeName(context, name);
  const projectName = service.labels?.[projectLabel] ?? '';
  if (queries.all('node').length > 1 && queries.services(projectName).length > 0)
    throw new AppError({
      code: 'DAEMON_CONTAINER_OF_SERVICE',
      message: `application ${projectName} runs on the cluster, which replaces its containers itself`,
      hint: 'change it with flotilla compose up, or choose another project name',
    });
}

/** The definition of the container whose labels a tool has copied. Its service may be gone by now. */
function clonedVersion(queries: Queries, { labels = {} }: Service): ServiceVersion | undefined {
  const [serviceId] = labels[slotLabel]?.split('/') ?? [];
  if (serviceId === undefined) return undefined;
  const revisions = queries.all('revision').filter((one) => one.projectName === labels[projectLabel]);
  const last = revisions.sort((a, b) => b.number - a.number)[0]?.services[labels[serviceLabel] ?? ''];
  return (
    queries.get('service', serviceId) ?? queries.get('definition', last?.definitionId ?? '') ?? undefined
  );
}

/** `inspect` does not show secrets and configs, so the tool could not copy them. */
function withFilesOf(
  queries: Queries,
  { spec, refs }: ServiceVersion,
  deployment: Deployment,
): Deployment {
  const { project } = deployment;
  const { secrets = [], configs = [] } = spec;
  const dataOf = (kind: 'secret' | 'config'): Record<string, string> =>
    Object.fromEntries(
      (spec[`${kind}s`] ?? []).flatMap(({ source = '' }) => {
        const found = queries.get(kind, refs[`${kind}s`][source] ?? '');
        return found === null ? [] : [[source, found.dataBase64]];
      }),
    );
  const services = Object.entries(project.services).map(([name, one]) => [
    name,
    { ...one, secrets, configs },
  ]);
  return {
    ...deployment,
    project: { ...project, services: Object.fromEntries(services) },
    secretData: dataOf('secret'),
    configData: dataOf('config'),
  };
}
