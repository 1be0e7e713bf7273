import { flag, integer, listOf, mapOf, nullable, object, optional, text } from '../base/shape.ts';
import { storedRevision } from '../model/revisions/stored-revision.ts';
import { variableName, variables, variableSet } from '../model/revisions/variables.ts';
import { message, operation } from './operation.ts';

// Files and variables contain passwords, so reading them needs the permission `change`.

export const readRevision = operation({
  method: 'GET',
  path: '/v1/projects/{project}/stored-revision',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Read a revision with its files and variables; by default, the one that runs. null if there is no such revision',
  parameters: { project: text, revision: optional(integer) },
  response: message(object({ revision: nullable(storedRevision) })),
});

export const readOverride = operation({
  method: 'GET',
  path: '/v1/projects/{project}/override',
  permission: 'read',
  runsOn: 'manager',
  summary:
    'Read the compose file that every deployment of an application merges last. Viewers get no `text`',
  parameters: { project: text },
  response: message(object({ text: optional(text) })),
});

const parameters = { project: text, set: optional(variableSet) };

export const listVariables = operation({
  method: 'GET',
  path: '/v1/projects/{project}/variables',
  permission: 'change',
  runsOn: 'leader',
  summary: "List the variables of an application, by default production's. Secrets have an empty value",
  parameters,
  response: message(variables),
});

export const readVariables = operation({
  // NOTE: a manager would answer a GET itself if the leader is too old. That leader can't keep a source either.
  method: 'POST',
  path: '/v1/projects/{project}/variables/values',
  isQuery: true,
  permission: 'change',
  runsOn: 'leader',
  summary: 'Read the variables of an application with the values of its secrets, for a deployment',
  parameters,
  response: message(variables),
});

export const changeVariables = operation({
  method: 'POST',
  path: '/v1/projects/{project}/variables',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Set variables of an application, or remove them with null. The next deployment uses them. A secret stays one ' +
    'unless `isSecret` is false',
  parameters,
  body: message(
    object({
      variables: mapOf(
        nullable(
          object({
            value: text,
            isSecret: optional(flag),
            isPublic: optional(flag),
            isInherited: optional(flag),
          }),
        ),
        variableName,
      ),
    }),
  ),
  response: message(object({})),
});

export const generateVariables = operation({
  method: 'POST',
  path: '/v1/projects/{project}/variables/generated',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Give those of these variables that have no value a random secret one. Refused if one of the volumes exists, or ' +
    'one of the services has run, because their data may need an earlier value',
  parameters,
  body: message(
    object({ names: listOf(variableName), volumes: listOf(text), servicesWithPaths: listOf(text) }),
  ),
  response: message(object({})),
});
