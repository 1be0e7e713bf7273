import { allActions } from '../actions/all-actions.ts';
import { createDispatch } from '../actions/dispatch.ts';
import { dutiesOf } from '../actions/duties.ts';
import { entryOfFenceStop } from '../actions/history/fence-stops.ts';
import { Agent } from '../agent/agent.ts';
import { provideImage } from '../api/membership.ts';
import type { AppError } from '../base/app-error.ts';
import type { Log } from '../base/log.ts';
import { Secret } from '../base/secret.ts';
import { programVersion } from '../base/version.ts';
import type { Engine } from '../engine/engine.ts';
import { openEngine } from '../engine/open-engine.ts';
import type { Manager } from '../manager/manager.ts';
import type { Queries } from '../manager/queries.ts';
import { whenRegistered } from '../manager/registered.ts';
import { lockDataDir } from '../os/data-dir-lock.ts';
import { ensureDir, writeFileDurable } from '../os/files.ts';
import { type MachineFacts, readHostNames, readMachineFacts } from '../os/node-facts.ts';
import { realClock } from '../os/real-clock.ts';
import { realRandom } from '../os/real-random.ts';
import { nativeRoutes } from '../server/native-routes.ts';
import { trustDigestOf } from '../trust/certificate.ts';
import { createApiServer } from '../wire/http-server.ts';
import type { AgentEnd, NodeFacts } from '../wire/session.ts';
import { managerAddress } from '../membership/addresses.ts';
import { followAutolock, type HeldKey } from '../membership/autolock.ts';
import type { OwnMembership } from '../membership/membership.ts';
import { sessionOf } from '../membership/own-session.ts';
import { keepCertificate, renewalBy } from '../membership/renewal.ts';
import { stepOut, tellShutdown } from '../membership/step-out.ts';
import { clusterOfProxy } from './cluster-of-proxy.ts';
import type { DaemonConfig } from './config.ts';
import { cleanImages } from '../actions/images/clean-images.ts';
import { engineOptions, keepRunFilesInMemory } from './engine-options.ts';
import { keepHostCertificates } from './host-certificates.ts';
import { serveMetrics } from './metrics.ts';
import { nodeIdOf } from '../membership/identity.ts';
import type { LocalListener } from '../server/local-listener.ts';
import { keepMountedSockets } from './mounted-sockets.ts';
import { nodePartsOf } from './node-parts.ts';
import { openNet, openProxy } from './open-net.ts';
import { openMember, type OwnMember } from './own-member.ts';
import { roleParts } from './role-parts.ts';
import { type Web, webOnDemand } from './web.ts';
import { type Git, gitOnDemand } from './git.ts';
import { ContainerStops, handOverData, vacateNode } from './shutdown.ts';
import { provideFileContents } from '../api/project-files.ts';
import { areCopiedSince } from '../actions/standby/statuses.ts';

/**
 * It no longer answers commands when it is closed: see `LocalListener`. `withContainers`: also stops the
 * containers, because the machine is shutting down.
 */
export type Daemon = {
  /** The first step of a shutdown; commands are still answered. Absent while the store is locked. */
  readonly vacate?: () => Promise<void>;
  readonly close: (options: { readonly withContainers: boolean }) => Promise<void>;
};

/** For the last entries of the audit log, which are also in the daemon's log, and for those of the history. */
const auditMsMax = 500;

type DaemonOptions = {
  readonly config: DaemonConfig;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly log: Log;
  readonly localListener: LocalListener;
  readonly key: HeldKey;
  readonly onFatal: (error: AppError) => void;
  /** Closes the daemon, and starts a new one in this process. */
  readonly restart: () => void;
};

/**
 * Creates and connects all parts: clock, randomness, disk, kernel, store, manager, engine, network,
 * agent, API. Names and ports of running containers come first, then what answers commands.
 */
export async function startDaemon(options: DaemonOptions): Promise<Daemon> {
  const { config, log, env, localListener, restart } = options;
  const [clock, random] = [realClock, realRandom];
  await ensureDir(config.rootDir, 0o700);
  await ensureDir(config.runDir, 0o711);
  // Before anything in it is touched: a daemon with another data directory would consider the contents
  // leftovers of its own.
  const unlockRun = lockDataDir(config.runDir, 'run directory');
  const machine = readMachineFacts(env['FLOTILLA_BOOT_ID']);
  const member = await openMember({
    ...{ rootDir: config.rootDir, unlockKey: options.key.current, clock, random, log, restart },
    onFatal: options.onFatal,
    bootId: machine.bootId,
  });
  const { membership, listener, store, takeRole, onCopy } = member;
  // NOTE: both directories are locked now, so no other daemon is using them.
  keepRunFilesInMemory(options, machine);
  const { net, isolated } = openNet(config, log, { isCopy: membership?.now.copyBootId !== undefined });
  const [engine, nodeId, hostSubnets, overlay] = await Promise.all([
    openEngine(engineOptions({ ...options, clock, random }, machine, isolated)),
    membership?.now.identity.nodeId ?? nodeIdOf(config.rootDir, random),
    net.hostSubnets(),
    // If this fails, the agent tries again and logs why.
    membership === null ? null : net.overlaySupport().catch(() => null),
  ]);
  // NOTE: before the agent starts a container that mounts them.
  await keepMountedSockets(engine, {
    sockets: await localListener.openDocker(config.runDir),
    config,
    log,
  });
  const facts = nodeFacts(machine, {
    nodeId,
    hostSubnets,
    membership,
    ...(overlay === null ? {} : { overlay }),
  });
  const manager =
    store === null
      ? null
      : (await import('../manager/manager.ts')).createManager({
          ...{ store, clock, random, log, addressPools: config.addressPools },
          machine: { nodeId, bootId: facts.bootId },
          reachedNodes: net.paths.reachedNodes,
        });
  const role = await roleParts({ member, manager, nodeId, clock, random, log });
  // Handles calls from the leader, on connections that this node opens for them.
  const callServer = createApiServer({ log, routes: null });
  const proxy = openProxy(config, log, {
    paths: net.paths,
    cluster: clusterOfProxy(membership, {
      paths: net.paths,
      objects: () => parts.assigned(),
      silentMs: () => session.silentMs(),
    }),
    acceptUi: (socket) => web.acceptPublished(socket),
  });
  const session: AgentEnd = sessionOf(manager, membership, {
    hasData: (): boolean =>
      parts
        .assigned()
        .tasks.some(
          ({ task, spec }) =>
            task.awaitsLeader === true ||
            spec?.volumes?.some((one) => one.type !== 'tmpfs' && one.read_only !== true) === true,
        ),
    clock,
    random,
    log,
    callServer,
    store,
    takeRole,
    onCopy,
  });
  const diskMark =
    membership &&
    (await (
      await import('../membership/disk-mark.ts')
    ).keepDiskMark({ rootDir: config.rootDir, bootId: facts.bootId, clock, log }));
  const starting = Agent.start({
    engine,
    net,
    proxy,
    clock,
    random,
    log,
    session,
    ownStore: manager?.queries,
    offSpan: diskMark?.offSpan,
    facts,
    defer: (callback) => void setImmediate(callback),
    hostNames: readHostNames,
    dataDir: `${config.rootDir}/agent`,
    runDir: `${config.runDir}/agent`,
    onFenceStop: (stop): void => void parts.history.add([entryOfFenceStop(stop, facts.hostname)]),
    requestContents: async (project, digests): Promise<void> => {
      const { signal } = new AbortController();
      await dispatch.context.leader().call(provideFileContents, { project, body: { digests } }, signal);
    },
    requestImage:
      membership === null
        ? null
        : async (id, signal): Promise<void> =>
            void (await dispatch.context.leader().call(provideImage, { id }, signal)),
  });
  const parts = nodePartsOf({
    config,
    member,
    manager,
    role,
    engine,
    net,
    proxy,
    isolated,
    agent: starting,
    facts,
    clock,
    random,
    log,
    restart,
    env,
    git: {
      runner: () => git.runner(),
      webhookUrl: (name) => git.webhookUrl(name),
      uiOrigin: () => git.uiOrigin(),
    },
    createUiLink: (token, warn) => web.createLink(token, warn),
  });
  const { queries } = parts;
  const dispatch = createDispatch(parts, allActions);
  const isLimited = (): boolean =>
    queries.all('node').filter((one) => one.role === 'manager').length > 1;
  const git: Git = gitOnDemand(config, dispatch.context, dispatch);
  const web: Web = webOnDemand(config, dispatch.context, {
    dispatch,
    isLimited,
    serveWebhook: git.serveWebhook,
  });
  listener?.serve(nativeRoutes(dispatch, { via: 'peer', nodeId }));
  // NOTE: before anything acts on the state: an older one lacks policies, and the users of images and volumes.
  const [agent] = await Promise.all([starting, member.whenReplayed()]);
  // NOTE: commands expect the store to have their node. In a cluster, it has been there since the node joined.
  if (membership === null && store !== null) await whenRegistered(store, nodeId, clock);
  callServer.replaceRoutes(nativeRoutes(dispatch, { via: 'direct', nodeId }));
  const stopKeys = followKeys(options, { member, manager, queries });
  const stopCertificates = keepHostCertificates(parts, config.acme);
  const stopMetrics = await serveMetrics(dispatch.context, config, git);
  const stopDuties = manager?.runDuties(Object.values(dutiesOf(dispatch)));
  const stopCleaning = cleanImages(dispatch.context, config);
  await localListener.open(
    config.socketPath,
    nativeRoutes(dispatch, { via: 'socket', nodeId, isLimited }),
  );
  await web.resume();
  await git.start();
  await writeFileDurable(`${config.runDir}/daemon.pid`, `${process.pid}\n`, 0o644);
  // NOTE: last, because a waiting request may ask for the next restart.
  localListener.serveDocker(dispatch, nodeId);
  member.noteStarted();
  log.info('daemon.ready', { socket: config.socketPath, node: nodeId, runtime: engine.info().runtime });
  const stops = new ContainerStops(engine.containers, clock);
  return {
    vacate: () => vacate(member, { agent, engine, stops, log }),
    close: async ({ withContainers }) => {
      stopKeys();
      stopCertificates();
      stopMetrics();
      stopDuties?.();
      stopCleaning();
      await git.close();
      await web.close();
      await Promise.race([
        Promise.all([parts.audit.flush(), parts.history.close()]),
        new Promise<void>((resolve) => clock.after(auditMsMax, resolve, true)),
      ]);
      if (membership !== null && !member.isLeaving())
        await stepOut({ membership: membership.now, store, session, clock, log }, !withContainers);
      parts.close();
      callServer.replaceRoutes(null);
      listener?.pause();
      await agent.close();
      await manager?.close();
      // NOTE: these exits are not reported to the manager, so that the containers are started again after the
      // reboot.
      if (withContainers) await stops.stopAll();
      if (withContainers) await proxy.remove();
      await net.close();
      await engine.close();
      // NOTE: unlocked before the store's directory, which the next daemon waits for.
      unlockRun();
      await member.closeStore();
      // NOTE: the store needs its connections to the other members to transfer the leadership.
      await listener?.close();
      // NOTE: last, because the other managers hear from this node until now.
      diskMark?.close();
      log.info('daemon.closed');
    },
  };
}

async function vacate(
  { membership, store, isLeaving }: OwnMember,
  {
    engine,
    ...given
  }: {
    readonly agent: Agent;
    readonly engine: Engine;
    readonly stops: ContainerStops;
    readonly log: Log;
  },
): Promise<void> {
  if (membership === null || isLeaving()) return;
  const clock = realClock;
  const parts: Parameters<typeof vacateNode>[0] = {
    ...given,
    announce: (notice) => tellShutdown({ membership: membership.now, store, clock }, notice),
    areCopiedSince: (projects, sinceMs) => areCopiedSince(engine, projects, sinceMs),
    clock,
  };
  await vacateNode(parts);
  await handOverData(parts);
}

/** Renews this node's certificate, and encrypts its files if the cluster wants that. Out: ends both. */
function followKeys(
  { key, log }: DaemonOptions,
  {
    member: { membership, store },
    manager,
    queries,
  }: { readonly member: OwnMember; readonly manager: Manager | null; readonly queries: Queries },
): () => void {
  if (membership === null) return () => undefined;
  const clock = realClock;
  const stopRenewal = keepCertificate({
    membership,
    clock,
    log,
    renew: renewalBy(manager, membership, clock),
  });
  const stopAutolock =
    store === null ? () => undefined : followAutolock({ store, membership, queries, key, clock, log });
  return () => {
    stopRenewal();
    stopAutolock();
  };
}

/** What this node tells the manager about itself. */
function nodeFacts(
  machine: MachineFacts,
  {
    membership,
    ...known
  }: Pick<NodeFacts, 'nodeId' | 'hostSubnets' | 'overlay'> & {
    readonly membership: OwnMembership | null;
  },
): NodeFacts {
  const { hostname, os, architecture, cpuCount, memoryBytes, bootId } = machine;
  return {
    ...known,
    hostname,
    os,
    architecture,
    cpuCount,
    memoryBytes,
    daemonVersion: programVersion,
    bootId,
    ...(membership === null
      ? {}
      : {
          address: managerAddress(membership.now.advertiseAddress).host,
          trustDigest: trustDigestOf(membership.now.credentials.ca),
        }),
  };
}

/** For a locked store. Only this process has the key: child processes get a separate environment. */
export function unlockKeyOf(env: Readonly<Record<string, string | undefined>>): Secret | null {
  const given = env['FLOTILLA_UNLOCK_KEY'] ?? '';
  return given === '' ? null : new Secret(given);
}
