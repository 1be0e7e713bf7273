import { AppError } from '../../base/app-error.ts';
import { Secret } from '../../base/secret.ts';
import type { HttpTransport } from '../../wire/http-client.ts';

type Env = Readonly<Record<string, string | undefined>>;

/** Adds the access token to each request, and passes the daemon's warnings on. Errors: TRUST_BAD_TOKEN. */
export function asUser(send: HttpTransport, env: Env, warn: (warning: string) => void): HttpTransport {
  const token = (env['FLOTILLA_ACCESS_TOKEN'] ?? '').trim();
  if (/[^\w-]/.test(token))
    throw new AppError({
      code: 'TRUST_BAD_TOKEN',
      message: 'FLOTILLA_ACCESS_TOKEN is not a valid access token',
      hint: 'flotilla user create and flotilla swarm access-token print one',
    });
  const authorization = token === '' ? null : new Secret(token);
  return async (request) => {
    const response = await send({ ...request, authorization });
    if (response.warning !== null) warn(response.warning);
    return response;
  };
}
