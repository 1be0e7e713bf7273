import { settleOptions } from '../../../api/overrides.ts';
import { planProject, updateService, upProject } from '../../../api/deploy.ts';
import {
  compareProjectFiles,
  findMissingFileContents,
  inspectFilePlacing,
  sendProjectFiles,
  uploadFileContents,
} from '../../../api/project-files.ts';
import * as projects from '../../../api/projects.ts';
import * as revisions from '../../../api/revisions.ts';
import { runService } from '../../../api/runs.ts';
import {
  deleteService,
  describeServices,
  putService,
  type ServiceDefinition,
  type ServiceDetails,
} from '../../../api/service-details.ts';
import { listJobs, runJob } from '../../../api/schedules.ts';
import * as services from '../../../api/services.ts';
import * as sources from '../../../api/sources.ts';
import { listTasks } from '../../../api/tasks.ts';
import { hideInProject, hideInService, hideInVolumes } from '../hidden-values.ts';
import { ofProject, type Rule, rule } from '../rule.ts';
import type { Scope } from '../scope.ts';
import { hasNetwork } from './resources.ts';
import { previousProjectLogs } from '../../../api/previous-logs.ts';

export const projectRules: readonly Rule[] = [
  rule(projects.listProjects, { show: (all, scope) => all.filter((one) => scope.has(one.name)) }),
  ofProject(projects.listRevisions),
  ofProject(projects.inspectDeployment),
  ofProject(projects.explainServices),
  ofProject(projects.projectLogs),
  ofProject(previousProjectLogs),
  ofProject(projects.rollbackProject),
  ofProject(projects.rollbackCode),
  ofProject(projects.stopProject),
  ofProject(projects.startProject),
  ofProject(projects.restartProject),
  ofProject(projects.downProject),
  ofProject(projects.removeServices),
  rule(upProject, { check: checkDeployment }),
  rule(planProject, { check: checkDeployment }),
  rule(runService, { check: checkDeployment }),
  ofProject(sendProjectFiles),
  ofProject(compareProjectFiles),
  ofProject(inspectFilePlacing),
  ofProject(findMissingFileContents),
  ofProject(uploadFileContents),
  ofProject(updateService),
  ofProject(putService),
  ofProject(deleteService),
  ofProject(services.rollbackService),
  ofProject(services.recreateService),
  ofProject(services.rebalanceService),
  ofProject(services.scaleProject),
  ofProject(revisions.readRevision),
  ofProject(revisions.listVariables),
  ofProject(revisions.readVariables),
  ofProject(revisions.changeVariables),
  ofProject(revisions.generateVariables),
  ofProject(settleOptions),
  ofProject(revisions.readOverride),
  ofProject(sources.readSource),
  ofProject(sources.deploySource),
  ofProject(sources.findNewerImages),
  ofProject(sources.updateImages),
  ofProject(sources.inspectRevision, {
    show: (found, { isViewer }) => (isViewer ? { project: hideInProject(found.project) } : found),
  }),
  ofProject(services.inspectService, {
    show: (found, { isViewer }) =>
      isViewer
        ? { ...found, spec: hideInService(found.spec), previousSpec: hideInService(found.previousSpec) }
        : found,
  }),
  ofProject(services.listServices, {
    show: (all, scope) => all.filter((one) => scope.has(one.projectName)),
  }),
  ofProject(listJobs, { show: (all, scope) => all.filter((one) => scope.has(one.projectName)) }),
  ofProject(runJob),
  ofProject(listTasks, { show: (all, scope) => all.filter((one) => scope.has(one.projectName)) }),
  rule(describeServices, {
    show: (found, scope) => ({
      services: found.services
        .filter((one) => scope.has(one.summary.projectName))
        .map((one) => (scope.isViewer ? hideInDetails(one) : one)),
      networks: found.networks.filter((one) => hasNetwork(scope, one.id)),
    }),
  }),
];

type Deploying = {
  readonly project: string;
  readonly body: { readonly deployment: { readonly project: { readonly name: string } } };
};

/** The name in the body is the one that counts. */
function checkDeployment({ project, body }: Deploying, scope: Scope): void {
  scope.require(project);
  scope.require(body.deployment.project.name);
}

function hideInDetails(details: ServiceDetails): ServiceDetails {
  const hide = (one: ServiceDefinition): ServiceDefinition => ({
    ...one,
    spec: hideInService(one.spec),
    volumes: hideInVolumes(one.volumes),
  });
  const { definition, previous, versions } = details;
  return {
    ...details,
    definition: hide(definition),
    ...(previous && { previous: hide(previous) }),
    versions: Object.fromEntries(Object.entries(versions).map(([key, one]) => [key, hide(one)])),
  };
}
