import { listOf, mapOf, none, object, optional, text } from '../base/shape.ts';
import { ownDataShape } from '../model/data/own-data.ts';
import { message, operation } from './operation.ts';

export const findOwnData = operation({
  method: 'POST',
  path: '/v1/node/own-data',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary:
    'Find the data outside of the mounts of containers. By container: further paths that count as data',
  body: message(object({ containers: mapOf(listOf(text)) })),
  response: message(listOf(ownDataShape)),
});

export const saveOwnData = operation({
  method: 'PUT',
  path: '/v1/node/own-data',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'here',
  summary: 'Copy a path of a stopped container into a new volume; without `labels`, into a kept one',
  body: message(
    object({ containerId: text, path: text, name: text, key: text, labels: optional(mapOf(text)) }),
  ),
  response: message(none),
});
