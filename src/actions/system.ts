import { diskUsage, info, version } from '../api/system.ts';
import { ping } from '../api/ping.ts';
import { programVersion } from '../base/version.ts';
import { neededImages } from '../cluster/decide/revisions.ts';
import { anonymousLabel } from '../engine/volume/local-volumes.ts';
import { type ProxySettings, readProxy } from '../os/outbound/proxy-rules.ts';
import { readSystemNames } from '../os/node-facts.ts';
import { type Action, action } from './action.ts';
import type { Context } from './context.ts';
import { ownDirUsage } from './own-dirs/on-node.ts';
import { isNeeded } from './volumes.ts';

export const systemActions: readonly Action[] = [
  action(ping, async (context, { cleanedUp }, { signal }) => {
    if (cleanedUp === true)
      await (await import('./containers/await-clean-up.ts')).awaitCleanUp(context, signal);
    return 'pong' as const;
  }),
  action(version, async ({ facts }) => ({
    Version: programVersion,
    NodeVersion: process.version,
    Arch: facts.architecture,
    Os: facts.os,
  })),
  action(info, nodeInfo),
  action(diskUsage, async (context) => ({
    ...(await context.engine.diskUsage({
      imageIds: neededImages(context.queries.view()),
      hasContainer: (id) =>
        context.queries.get('service', context.queries.taskOfContainer(id)?.serviceId ?? '')?.run ===
        undefined,
      hasVolume: (one) => !(anonymousLabel in one.labels) || isNeeded(context, one),
    })),
    ownDirs: await ownDirUsage(context),
  })),
];

async function nodeInfo({ engine, net, queries, facts, proxies }: Context) {
  const containers = engine.containers.list();
  const count = (...states: readonly string[]): number =>
    containers.filter((one) => states.includes(one.state)).length;
  const parts = engine.info();
  return {
    Name: facts.hostname,
    NodeID: facts.nodeId,
    ServerVersion: programVersion,
    OSType: facts.os,
    ...readSystemNames(),
    Architecture: facts.architecture,
    NCPU: facts.cpuCount,
    MemTotal: facts.memoryBytes,
    Runtime: `${parts.runtime} ${parts.runtimeVersion}`,
    Monitor: parts.monitorVersion,
    CgroupVersion: parts.cgroupVersion,
    ...(parts.missingControllers.length === 0 ? {} : { MissingControllers: parts.missingControllers }),
    ...(parts.rootless === undefined ? {} : { Rootless: true }),
    Driver: parts.snapshotter,
    DataRoot: parts.dataRoot,
    Containers: containers.length,
    ContainersRunning: count('running'),
    ContainersPaused: count('paused'),
    ContainersStopped: count('exited', 'created'),
    Images: (await engine.images.list()).length,
    Projects: queries.all('project').length,
    Network: { ...net.status(), narrowPaths: net.paths.narrowPaths() },
    ...proxiesOf(proxies),
    MemoryUsage: process.memoryUsage().rss,
    DaemonPid: process.pid,
  };
}

/** The proxies as in `docker info`, without credentials; unset ones are omitted. */
function proxiesOf({ httpProxy, httpsProxy, noProxy }: ProxySettings): Readonly<Record<string, string>> {
  const named = { HttpProxy: httpProxy.reveal(), HttpsProxy: httpsProxy.reveal() };
  const set = Object.entries(named)
    .filter(([, text]) => text !== '')
    .map(([name, text]) => [name, readProxy(text).name]);
  return {
    ...Object.fromEntries(set),
    ...(set.length === 0 || noProxy === '' ? {} : { NoProxy: noProxy }),
  };
}
