import { flag, oneOf, optional } from '../base/shape.ts';
import { message, operation } from './operation.ts';

// NOTE: in its own file, because every command loads it.

export const ping = operation({
  method: 'GET',
  path: '/v1/ping',
  permission: 'read',
  runsOn: 'here',
  summary:
    'Check that the daemon responds. With `cleanedUp`, it first finishes the removals on its node',
  parameters: { cleanedUp: optional(flag) },
  response: message(oneOf('pong')),
});
