import { listNetworks } from '../api/networks.ts';
import { listVolumes } from '../api/volumes.ts';
import { isAppError } from '../base/app-error.ts';
import { isRecord, type JsonRecord } from '../base/record.ts';
import { scopedName } from '../model/services/names.ts';
import type { Context } from './stored-source.ts';

/**
 * Whether `stack config` has to name volumes and networks after the directory. Up to 0.7.0 it did, so a stack that
 * was deployed from its output has its data under these names. In: the model without generated names.
 */
export async function keepsDirectoryNames(context: Context, model: JsonRecord): Promise<boolean> {
  const projectName = String(model['name']);
  const names = [model['volumes'], model['networks']]
    .flatMap((all) => Object.entries(isRecord(all) ? all : {}))
    .flatMap(([key, one]) => (isRecord(one) && 'name' in one ? [] : scopedName(projectName, key)));
  const resources = await resourcesOf(context);
  // A server that doesn't answer may have such a stack.
  if (resources === null) return true;
  const used = resources.find(
    (one) => names.includes(one.name) && (one.projectName ?? projectName) !== projectName,
  );
  if (used === undefined) return false;
  context.err.write(
    `warning: stack ${used.projectName} uses ${used.name}, so the output names volumes and networks ` +
      `${projectName}_…; don't deploy it as another stack, which would share them\n`,
  );
  return true;
}

type Resource = { readonly name: string; readonly projectName: string | null };

/** null: the server doesn't answer. */
async function resourcesOf({ daemonIfRunning }: Context): Promise<Resource[] | null> {
  try {
    const client = await daemonIfRunning?.();
    return client == null
      ? []
      : (await Promise.all([client.call(listVolumes, {}), client.call(listNetworks, {})])).flat();
  } catch (error) {
    // A user who may not open the socket has no stacks there.
    if (isAppError(error)) return error.code === 'WIRE_DENIED' ? [] : null;
    throw error;
  }
}
