import { checkNodeNetwork } from '../../../api/networks.ts';
import { isAppError } from '../../../base/app-error.ts';
import { checkWithDaemonProgram, daemonScript } from '../../../os/daemon-start.ts';
import type { Check } from '../../../os/doctor-disk.ts';
import { localDaemon } from '../../../os/rootless/own-daemon.ts';
import type { ApiClient, CliContext } from '../../context.ts';

/** Reads the file as the next daemon will, even if one is running. */
export async function configurationChecks({ env }: Pick<CliContext, 'env'>): Promise<readonly Check[]> {
  try {
    return await checkWithDaemonProgram(daemonScript(process.argv[1] ?? ''), 'config', env);
  } catch (error) {
    if (!isAppError(error)) throw error;
    const isRequired = error.code === 'DAEMON_BAD_CONFIG';
    const found = isRequired ? error.message : `not checked: ${error.message.split('\n')[0] ?? ''}`;
    return [{ name: 'configuration', isOk: false, isRequired, found, fix: null }];
  }
}

/** The daemon sends real packets between throwaway namespaces. If none is running, its program does only that. */
export async function packetChecks(
  client: ApiClient | null,
  { env }: Pick<CliContext, 'env'>,
): Promise<readonly Check[]> {
  const unchecked = (why: string, fix: string | null): Check[] => [
    { name: 'container network', isOk: false, isRequired: false, found: `not tested: ${why}`, fix },
  ];
  if (client === null && process.getuid?.() !== 0)
    return unchecked(
      'that needs root or the daemon',
      localDaemon(env).isRootless ? 'flotilla info && flotilla doctor' : 'sudo flotilla doctor',
    );
  try {
    return client === null
      ? await checkWithDaemonProgram(daemonScript(process.argv[1] ?? ''), 'network', env)
      : await client.call(checkNodeNetwork, {});
  } catch (error) {
    if (!isAppError(error)) throw error;
    if (error.code === 'DAEMON_BAD_CONFIG') return unchecked('the configuration has errors', null);
    return unchecked(error.message, error.hint ?? null);
  }
}
