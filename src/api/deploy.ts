import {
  flag,
  integer,
  listOf,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
} from '../base/shape.ts';
import { deploymentShape } from '../model/deployment-shape.ts';
import { serviceShape } from '../model/project-shape.ts';
import { registryLogin } from './image-transfers.ts';
import { events, message, operation } from './operation.ts';
import { plan } from './plan.ts';
import { changeEvent } from './progress.ts';

// NOTE: separate from the other operations on projects, because it imports the shape of a whole
// application: build/bundle.ts leaves that out of the command.

export const upProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/up',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Deploy an application. As much as possible is checked before anything is changed',
  parameters: { project: text },
  body: message(
    object({
      deployment: deploymentShape,
      goal: oneOf('created', 'started', 'healthy'),
      timeoutMs: optional(nullable(number)),
      logins: optional(listOf(registryLogin)),
      /** Only reports what would happen; changes nothing. */
      dryRun: optional(flag),
    }),
  ),
  response: events(changeEvent),
});

export const updateService = operation({
  method: 'POST',
  path: '/v1/projects/{project}/services/{service}',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Create a service, or replace its definition. The rest of its application stays as it is',
  parameters: { project: text, service: text },
  body: message(
    object({
      spec: serviceShape,
      /** The version that `spec` is based on: the call fails if the service has another one by now. null: it is new. */
      version: optional(nullable(integer)),
      /** A new service is no part of a stack. It has the name of its application. */
      isAlone: optional(flag),
      forceRecreate: optional(flag),
      /** When the registry is asked whether the image's tag has moved; by default, `changed`. */
      resolveImage: optional(oneOf('always', 'changed', 'never')),
      logins: optional(listOf(registryLogin)),
    }),
  ),
  response: events(changeEvent),
});

export const planProject = operation({
  method: 'POST',
  path: '/v1/projects/{project}/plan',
  isQuery: true,
  // As for a deployment: the plan tells whether a secret in the request is the one in use.
  permission: 'change',
  runsOn: 'leader',
  summary: 'Show what a deployment would change, and why, without changing anything',
  parameters: { project: text },
  body: message(object({ deployment: deploymentShape, logins: optional(listOf(registryLogin)) })),
  response: message(plan),
});
