import { listNetworks } from '../api/networks.ts';
import { listVolumes } from '../api/volumes.ts';
import { isAppError } from '../base/app-error.ts';
import { isRecord, type JsonRecord } from '../base/record.ts';
import { scopedName } from '../model/services/names.ts';
import {
  currentContextName,
  defaultContext,
  isMachineGiven,
  remoteContextNames,
} from './remote/contexts.ts';
import type { Context } from './stored-source.ts';

/**
 * Whether `stack config` has to name volumes and networks after the directory. Up to 0.7.0 it did, so a stack that
 * was deployed from its output has its data under these names. In: the model without generated names.
 */
export async function keepsDirectoryNames(context: Context, model: JsonRecord): Promise<boolean> {
  const projectName = String(model['name']);
  const [volumes = [], networks = []] = [model['volumes'], model['networks']].map((all) =>
    Object.entries(isRecord(all) ? all : {}).flatMap(([key, one]) =>
      isRecord(one) && 'name' in one ? [] : scopedName(projectName, key),
    ),
  );
  const names = [...volumes, ...networks];
  const resources = await resourcesOf(context);
  if (resources === null) {
    if (volumes.length > 0)
      context.err.write(
        `warning: the output names volumes ${projectName}_…, so two stacks would share them; ` +
          'to avoid that, choose their server with --context, and make sure that it answers\n',
      );
    return true;
  }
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

/** null: the output may be meant for a server that can't be asked, and that may have such a stack. */
async function resourcesOf({ daemonIfRunning, env }: Context): Promise<Resource[] | null> {
  const isChosen = isMachineGiven(env) || currentContextName(env) !== defaultContext;
  if (!isChosen && remoteContextNames(env).length > 0) return null;
  try {
    const client = await daemonIfRunning?.();
    return client == null
      ? null
      : (await Promise.all([client.call(listVolumes, {}), client.call(listNetworks, {})])).flat();
  } catch (error) {
    if (isAppError(error)) return null;
    throw error;
  }
}
