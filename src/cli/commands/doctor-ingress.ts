import { listRoutes } from '../../api/ingress.ts';
import { isAppError } from '../../base/app-error.ts';
import type { Check } from '../../os/doctor-disk.ts';
import type { ApiClient } from '../context.ts';

/** The nodes whose proxy does not serve the routes. Only managers know. */
export async function proxyChecks(client: ApiClient): Promise<readonly Check[]> {
  try {
    const { problems } = await client.call(listRoutes, {});
    return problems.map(({ node, message, hint }) => ({
      name: 'routes',
      isOk: false,
      isRequired: false,
      found: `on ${node}: ${message}`,
      fix: hint,
    }));
  } catch (error) {
    if (!isAppError(error)) throw error;
    return [];
  }
}
