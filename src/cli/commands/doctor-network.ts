import { checkNodeNetwork } from '../../api/networks.ts';
import { isAppError } from '../../base/app-error.ts';
import { checkNetworkWithoutDaemon, daemonScript } from '../../os/daemon-start.ts';
import type { Check } from '../../os/doctor-disk.ts';
import type { ApiClient, CliContext } from '../context.ts';

/** The daemon sends real packets between throwaway namespaces. If none is running, its program does only that. */
export async function packetChecks(
  client: ApiClient | null,
  { env }: CliContext,
): Promise<readonly Check[]> {
  const unchecked = (why: string, fix: string | null): Check[] => [
    { name: 'container network', isOk: false, isRequired: false, found: `not tested: ${why}`, fix },
  ];
  if (client === null && process.getuid?.() !== 0)
    return unchecked('that needs root or the daemon', 'sudo flotilla doctor');
  try {
    return client === null
      ? await checkNetworkWithoutDaemon(daemonScript(process.argv[1] ?? ''), env)
      : await client.call(checkNodeNetwork, {});
  } catch (error) {
    if (!isAppError(error)) throw error;
    const [, mistakes] = error.message.split('DAEMON_BAD_CONFIG: ');
    if (mistakes !== undefined)
      return [{ name: 'configuration', isOk: false, isRequired: true, found: mistakes, fix: null }];
    return unchecked(error.message, error.hint ?? null);
  }
}
