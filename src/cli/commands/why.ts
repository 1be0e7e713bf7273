import { listProjects } from '../../api/projects.ts';
import { listJobs } from '../../api/schedules.ts';
import { listServices } from '../../api/services.ts';
import { listTasks } from '../../api/tasks.ts';
import { AppError } from '../../base/app-error.ts';
import { findLink } from '../application/links.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { explain } from '../explain.ts';
import { printStatus } from './status.ts';
import { chanceLengthMax, jobsNamed } from '../service-names.ts';
import { serviceNameOf } from '../../model/services/names.ts';

/** By the name of a service, of any application, or of a container. These names come before those of applications. */
export const whyCommand: Definition = defineCommand('why', runWhy, (command) =>
  command
    .description('Explain what a service waits for, and why it was restarted or replaced')
    .argument('[service|container]', 'With an application, or with nothing, the same as `status`'),
);

async function runWhy({ args: names }: Parsed, context: CliContext): Promise<void> {
  const [name] = names;
  if (name === undefined) return printStatus(context, { project: undefined, format: 'pretty' });
  const client = await context.daemon();
  const all = await client.call(listServices, {});
  const named = all.filter((one) => one.serviceName === name || serviceNameOf(one) === name);
  const isId = name.length > (findLink(context) === null ? 0 : chanceLengthMax);
  // NOTE: `ps` only knows the containers of this node, and a service that waits for a node has none.
  const tasks = (named.length > 0 ? [] : await client.call(listTasks, {})).filter(
    (one) => one.containerName === name || (isId && one.containerId.startsWith(name)),
  );
  const services = all.filter(
    (service) =>
      named.includes(service) ||
      tasks.some(
        (one) => one.projectName === service.projectName && one.serviceName === service.serviceName,
      ),
  );
  const found: readonly { readonly projectName: string; readonly serviceName: string }[] =
    services.length > 0
      ? services
      : jobsNamed(await client.call(listJobs, {}), name).map((one) => ({
          ...one,
          serviceName: one.name,
        }));
  if (found.length === 0 && (await client.call(listProjects, {})).some((one) => one.name === name))
    return printStatus(context, { project: name, format: 'pretty' });
  if (found.length === 0)
    throw new AppError({
      code: 'CLI_NO_SUCH_OBJECT',
      message: `no such service or container: ${name}`,
      hint: 'flotilla service ls lists all services',
    });
  const isAmbiguous = new Set(found.map((one) => one.projectName)).size > 1;
  const texts = await Promise.all(
    found.map(async ({ projectName, serviceName }) => {
      const text = await explain(context, { project: projectName, services: [serviceName] });
      return isAmbiguous ? `${projectName}: ${text}` : text;
    }),
  );
  await context.out.write(texts.join('\n'));
}
