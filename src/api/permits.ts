import { listOf, named, object, optional, text } from '../base/shape.ts';
import { message, operation } from './operation.ts';

const projectPermits = named(
  'ProjectPermits',
  'What the deployers of a project may use of the host and of other projects, such as `path=/srv/data`.',
  object({ project: text, permits: listOf(text) }),
);

export const listPermits = operation({
  method: 'GET',
  path: '/v1/permits',
  permission: 'read',
  runsOn: 'leader',
  summary: 'List the permits of all projects, or of one',
  parameters: { project: optional(text) },
  response: message(listOf(projectPermits)),
});

export const addPermits = operation({
  method: 'POST',
  path: '/v1/permits/{project}',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Permit the deployers of a project to use something of the host or of another project',
  parameters: { project: text, permits: listOf(text) },
  response: message(projectPermits),
});

export const removePermits = operation({
  method: 'DELETE',
  path: '/v1/permits/{project}',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Withdraw permits. Containers that use them keep running; `stillUsedBy` names their services',
  parameters: { project: text, permits: listOf(text) },
  response: message(object({ stillUsedBy: listOf(text) })),
});
