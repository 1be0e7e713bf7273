import { AppError } from '../base/app-error.ts';
import { errorFromEnvelope } from '../base/error-envelope.ts';
import type { HttpTransport, SwitchedConnection } from '../wire/http-client.ts';
import { atMost, readJsonBody } from '../wire/request-body.ts';

/** What a node answers if a newer version has sent the request. */
const unknownCodes: readonly string[] = ['WIRE_NO_ROUTE', 'DAEMON_UNKNOWN_KEY'];

/**
 * Sends requests to another node. During an upgrade, that node may be older and not know the operation or a key: the
 * error then names it. `name`: the node, for users. Errors: DAEMON_NODE_OUTDATED.
 */
export function namingOutdated<Socket extends SwitchedConnection['socket']>(
  { name, errorBytesMax }: { readonly name: string; readonly errorBytesMax: number },
  transport: HttpTransport<Socket>,
): HttpTransport<Socket> {
  return async (request) => {
    const response = await transport(request);
    if (response.status < 400) return response;
    const error = errorFromEnvelope(await readJsonBody(atMost(response.body, errorBytesMax)));
    throw unknownCodes.includes(error.code) ? outdated(name, error.message) : error;
  };
}

export function outdated(name: string, reason: string): AppError {
  return new AppError({
    code: 'DAEMON_NODE_OUTDATED',
    message: `${name} runs an older version of Flotilla, which does not support this (${reason})`,
    hint: `upgrade ${name} first: see docs/upgrading.md`,
  });
}
