import * as containers from '../../../api/containers.ts';
import type { Operation } from '../../../api/operation.ts';
import { connectToPort } from '../../../api/port-forward.ts';
import { createContainer, runContainer } from '../../../api/runs.ts';
import * as sessions from '../../../api/sessions.ts';
import { listUsageSamples } from '../../../api/usage-samples.ts';
import { AppError, isAppError } from '../../../base/app-error.ts';
import type { Input } from '../../action.ts';
import { findContainer } from '../../containers/summaries.ts';
import { hideArguments, hideInContainer } from '../hidden-values.ts';
import { adminOnly, ofContainer, ofProject, type Rule, rule } from '../rule.ts';
import type { Scope } from '../scope.ts';

/** The host's `ps` can be made to show other processes, and variables. */
const plainPsOptions = /^(-?(ef|aux|auxww|efww))?$/;

export const containerRules: readonly Rule[] = [
  // They belong to no project, or would take a container out of its project.
  ...[
    runContainer,
    createContainer,
    containers.pruneContainers,
    containers.renameContainer,
    containers.updateContainer,
  ].map(adminOnly),
  ofProject(containers.listContainers, {
    show: (all, scope) =>
      all
        .filter((one) => scope.hasContainer(one.id))
        .map((one) => (scope.isViewer ? { ...one, command: hideArguments(one.command) } : one)),
  }),
  ofContainer(containers.inspectContainer, {
    show: (found, { isViewer }) => (isViewer ? hideInContainer(found) : found),
  }),
  ofContainer(containers.containerLogs),
  ofContainer(containers.readContainerOutput),
  ofContainer(containers.readContainerUsage),
  ofContainer(containers.waitForContainer),
  ofContainer(containers.listFileChanges),
  ofContainer(containers.startContainer),
  ofContainer(containers.stopContainer),
  ofContainer(containers.restartContainer),
  ofContainer(containers.pauseContainer),
  ofContainer(containers.unpauseContainer),
  ofContainer(containers.killContainer),
  ofContainer(containers.attachToContainer),
  ofContainer(containers.execInContainer),
  ofContainer(containers.statInContainer),
  ofContainer(containers.copyFromContainer),
  ofContainer(containers.copyToContainer),
  ofContainer(containers.exportContainer),
  ofContainer(containers.commitContainer),
  ofContainer(sessions.createExec),
  ofContainer(sessions.resizeContainer),
  ofContainer(sessions.watchContainer),
  ofContainer(sessions.readContainerCounters),
  ofContainer(listUsageSamples),
  ofContainer(connectToPort),
  ...[sessions.startExec, sessions.inspectExec, sessions.resizeExec].map(ofExec),
  rule(containers.removeContainer, {
    // A released container belongs to no project.
    check: ({ name }, scope) => ({ name: scope.container(name), release: false }),
  }),
  rule(containers.removeNamedServices, {
    // The client removes the others one by one, and gets its errors then.
    check: ({ body }, scope) => ({
      body: { ...body, names: body.names.filter((one) => isOwn(one, scope)) },
    }),
  }),
  rule(containers.listContainerProcesses, {
    role: 'deployer',
    check: ({ name, option = [] }, scope) => {
      if (plainPsOptions.test(option.join(' '))) return { name: scope.container(name) };
      throw new AppError({
        code: 'DAEMON_NOT_PERMITTED',
        message: 'only an admin can choose the options of ps',
        hint: 'leave them out, or use aux',
      });
    },
  }),
];

/** Its action finds the command by its own ID. */
function ofExec(operation: Operation): Rule {
  const check = ({ name, exec }: Input, scope: Scope): Input => {
    const id = scope.container(String(name));
    scope.container(sessions.containerOfExec(String(exec)));
    return { name: id };
  };
  return { operation, role: 'deployer', check };
}

/** As the action resolves it. */
function isOwn(reference: string, scope: Scope): boolean {
  try {
    return scope.hasContainer(findContainer(scope.context.engine, reference).id);
  } catch (error) {
    if (isAppError(error, 'DAEMON_CONTAINER_NOT_FOUND')) return false;
    throw error;
  }
}
