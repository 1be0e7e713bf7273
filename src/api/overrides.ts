import { flag, listOf, none, nullable, object, optional, text } from '../base/shape.ts';
import { appOptions } from '../model/app-options.ts';
import { overrideAddition, overrideEdit } from '../model/revisions/override.ts';
import { events, message, operation } from './operation.ts';
import { sourceEvent } from './sources.ts';

export const storeOverride = operation({
  method: 'PUT',
  path: '/v1/projects/{project}/override',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Store the override file of an application without checking or deploying it, or remove it with null. Refused ' +
    'unless `replaces` is what is stored now. `isOfRun`: the run in progress knows the new text',
  parameters: { project: text },
  body: message(object({ text: nullable(text), replaces: nullable(text), isOfRun: optional(flag) })),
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

export const settleOptions = operation({
  method: 'POST',
  path: '/v1/projects/{project}/override/additions',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'For a run: add the databases and volumes of its options to the override file, without deploying it. Those in ' +
    '`settled` are then removed from the stored options',
  parameters: { project: text },
  body: message(object({ additions: listOf(overrideAddition), settled: appOptions })),
  response: message(none),
});
