import type { Client } from '../api/client.ts';
import { isAppError } from '../base/app-error.ts';

/** Whether other nodes may run what is deployed here. */
export async function hasOtherNodes(client: Client<unknown>): Promise<boolean> {
  const { swarmStatus } = await import('../api/swarm.ts');
  const { role } = await client.call(swarmStatus, {});
  if (role === null) return false;
  const { listNodes } = await import('../api/nodes.ts');
  // NOTE: a worker refuses this without an access token, like the deployment itself.
  return (await client.call(listNodes, {})).length > 1;
}

export async function isDeployer(client: Client<unknown>): Promise<boolean> {
  const { inspectAccess } = await import('../api/swarm.ts');
  try {
    return (await client.call(inspectAccess, {})).user?.role === 'deployer';
  } catch (error) {
    // An older daemon has no users.
    if (isAppError(error)) return false;
    throw error;
  }
}
