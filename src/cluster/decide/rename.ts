import { AppError } from '../../base/app-error.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isStandalone, ownerText } from '../../model/standalone.ts';
import type { Change } from '../../model/transaction.ts';
import { allOf, get, type View } from '../state/view.ts';
import { patch } from './draft.ts';
import { isOfStack } from '../../model/services/service-kinds.ts';

/** `rename`: the container and its names on networks. A container of an application stays in its service. */
export function decideRename(view: View, containerId: string, to: string): Change[] {
  const tasks = allOf(view, 'task');
  const task = tasks.find((one) => one.containerId === containerId);
  const service = get(view, 'service', task?.serviceId ?? '');
  if (task === undefined || service === undefined || task.containerName === to) return [];
  const isOwn = isStandalone(task.projectName);
  if (!isOwn && (allOf(view, 'node').length > 1 || isOfStack(service.spec)))
    throw new AppError({
      code: 'CLUSTER_NAME_IN_USE',
      message: `the name of container ${task.containerName} is set by ${ownerText(task)}`,
      hint: 'set container_name in the compose file, and run `up` again',
    });
  if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,253}$/.test(to))
    throw new AppError({
      code: 'CLUSTER_NAME_INVALID',
      message: `Invalid container name (${to})`,
      fact: { kind: 'bad-container-name' },
      hint: 'use letters, digits, "_", "." and "-", starting with a letter or digit',
    });
  const holder = tasks.find((one) => one.containerName === to);
  if (holder !== undefined)
    throw new AppError({
      code: 'CLUSTER_NAME_IN_USE',
      message: `the name ${to} is used by a container of ${ownerText(holder)}`,
      hint: 'choose another name',
    });
  return isOwn
    ? [renamedService(service, to), renamedTask(task, to, { ...service, name: to })]
    : [renamedTask(task, to, service)];
}

function renamedService(service: ServiceObject, to: string): Change {
  return patch<'service'>(service, { name: to, spec: { ...service.spec, container_name: to } });
}

/** The former name stays if it is also an alias, as it is for all containers of Docker Compose. */
function renamedTask(task: TaskObject, to: string, { name, spec, projectName }: ServiceObject): Change {
  const isAlias =
    !isStandalone(projectName) ||
    Object.values(spec.networks ?? {}).some((use) => use?.aliases?.includes(task.containerName));
  const attachments = task.attachments.map((one) => ({
    ...one,
    aliases: [
      ...new Set([to, ...one.aliases.filter((alias) => isAlias || alias !== task.containerName)]),
    ],
  }));
  return patch<'task'>(task, { containerName: to, serviceName: name, attachments });
}
