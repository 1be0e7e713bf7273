import { integerFrom, text } from '../base/shape.ts';
import { connection, operation } from './operation.ts';

export const connectToPort = operation({
  method: 'POST',
  path: '/v1/containers/{name}/ports/{port}',
  isQuery: true,
  permission: 'change',
  runsOn: 'containerNode',
  summary:
    'Connect to a TCP port of a container, published or not. The data is sent as frames (src/wire/tunnel.ts)',
  parameters: { name: text, port: integerFrom(1, 65_535) },
  response: connection('flotilla'),
});
