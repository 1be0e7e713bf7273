import { none, nullable, object, text } from '../base/shape.ts';
import { overrideEdit } from '../model/revisions/override.ts';
import { events, message, operation } from './operation.ts';
import { sourceEvent } from './sources.ts';

export const storeOverride = operation({
  method: 'PUT',
  path: '/v1/projects/{project}/override',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Store the override file of an application without checking or deploying it, or remove it with null. Refused ' +
    'unless `replaces` is what is stored now',
  parameters: { project: text },
  body: message(object({ text: nullable(text), replaces: nullable(text) })),
  response: message(none),
});

export const changeOverride = operation({
  method: 'POST',
  path: '/v1/projects/{project}/override',
  permission: 'admin',
  runsOn: 'manager',
  summary:
    'Edit the override file of an application, and deploy the running revision with it. If that fails, the former ' +
    'file stays. A new route gets its permit, and by default the service and the port that the files suggest. ' +
    'A new database gets a generated password',
  parameters: { project: text },
  body: message(overrideEdit),
  response: events(sourceEvent),
});
