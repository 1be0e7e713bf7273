import { type Log, silentLog } from '../base/log.ts';
import { proxyDirIn, proxyOnDemand } from '../ingress/on-demand.ts';
import type { Proxy, ProxyOptions } from '../ingress/proxy.ts';
import { instanceOf } from '../membership/identity.ts';
import { nodeKeyFile } from '../membership/membership.ts';
import { defaultPools, reservePools } from '../model/address-pools.ts';
import { createNet, type NetOptions } from '../net/create-net.ts';
import { withHostPorts } from '../net/forwarded-net.ts';
import { withIsolatedNetworks } from '../net/isolated-networks.ts';
import { checkNetwork } from '../net/self-check.ts';
import { lockDataDir } from '../os/data-dir-lock.ts';
import { removeTree } from '../os/files.ts';
import { realClock } from '../os/real-clock.ts';
import { realRandom } from '../os/real-random.ts';
import type { DaemonConfig } from './config.ts';
import { hostPortsOf } from './host-ports.ts';
import type { Check } from '../os/doctor-disk.ts';

export function openNet(
  config: DaemonConfig,
  log: Log,
  more: Pick<NetOptions, 'isCopy'> = {},
): ReturnType<typeof withIsolatedNetworks> {
  const pools = config.addressPools.length === 0 ? defaultPools : config.addressPools;
  const parts = withIsolatedNetworks(
    createNet({
      ...more,
      instanceId: instanceOf(config.rootDir),
      runRoot: config.runDir,
      keyFile: nodeKeyFile(config.rootDir),
      pools,
      ipForwardNoDrop: config.ipForwardNoDrop,
      clock: realClock,
      log,
    }),
    [...(pools === defaultPools ? reservePools.toReversed() : []), ...pools].map((one) => one.cidr),
  );
  const hostPorts = hostPortsOf(config);
  return hostPorts === null ? parts : { ...parts, net: withHostPorts(parts.net, hostPorts) };
}

export function openProxy(
  config: DaemonConfig,
  log: Log,
  more: Pick<ProxyOptions, 'acceptUi' | 'paths' | 'cluster'> = {},
): Proxy {
  return proxyOnDemand({
    ...more,
    dir: proxyDirIn(config.runDir),
    settings: config.ingress,
    hostPorts: hostPortsOf(config),
    selfSigned: async (host) =>
      (await import('../trust/internal-ca.ts')).untrustedPem(host, {
        nowMs: realClock.nowMs(),
        random: realRandom,
      }),
    clock: realClock,
    log,
  });
}

/** `flotilla daemon --remove-network`. Errors: OS_DATA_DIR_LOCKED while the daemon runs. */
export async function removeNetwork(config: DaemonConfig): Promise<void> {
  using _ = { [Symbol.dispose]: lockDataDir(config.runDir, 'run directory') };
  await openProxy(config, silentLog).remove();
  await openNet(config, silentLog).net.purge();
}

/**
 * `flotilla daemon --check-network`. It uses an instance of its own, because containers may be running without their
 * daemon. If it is killed, the next check removes what is left.
 */
export async function checkWithoutDaemon(config: DaemonConfig): Promise<Check[]> {
  const dir = `${config.runDir}-check`;
  using _ = { [Symbol.dispose]: lockDataDir(dir, 'run directory') };
  const parts = openNet({ ...config, rootDir: dir, runDir: dir }, silentLog);
  try {
    // If this fails, so does the check, which says why.
    await parts.net
      .apply({ networks: [], endpoints: [], services: [], publishedPorts: [] })
      .catch(() => undefined);
    return await checkNetwork(parts);
  } finally {
    await parts.net.purge();
    await removeTree(dir);
  }
}
