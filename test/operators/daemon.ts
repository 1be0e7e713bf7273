import { allActions } from '../../src/actions/all-actions.ts';
// Virtual time would pass while the duties load these two.
import '../../src/actions/app-backups/end-restore.ts';
import '../../src/actions/schedules/perform-backup.ts';
import { withIsolatedNetworks } from '../../src/net/isolated-networks.ts';
import type { NodeParts } from '../../src/actions/context.ts';
import { createDispatch } from '../../src/actions/dispatch.ts';
import { dutiesOf } from '../../src/actions/duties.ts';
import { createVitals } from '../../src/actions/problems/vitals.ts';
import { Agent } from '../../src/agent/agent.ts';
import { AppError } from '../../src/base/app-error.ts';
import { type Log, silentLog } from '../../src/base/log.ts';
import { Secret } from '../../src/base/secret.ts';
import { programVersion } from '../../src/base/version.ts';
import type { DaemonConfig } from '../../src/daemon/config.ts';
import { type Git, gitOnDemand } from '../../src/daemon/git.ts';
import type { Links } from '../../src/membership/links.ts';
import type { Membership, OwnMembership } from '../../src/membership/membership.ts';
import { LateRemovals } from '../../src/actions/containers/late-removals.ts';
import { EventLog } from '../../src/actions/events/event-log.ts';
import { createManager, type Manager } from '../../src/manager/manager.ts';
import { queriesOf } from '../../src/manager/queries.ts';
import type { Duty } from '../../src/manager/runner.ts';
import type { ManagerStore } from '../../src/manager/store/manager-store.ts';
import type { ClusterStore } from '../../src/manager/store/store.ts';
import { sendOver } from '../../src/membership/send.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import { createCa } from '../../src/trust/certificate.ts';
import type { HttpTransport } from '../../src/wire/http-client.ts';
import { managerEnd } from '../../src/wire/manager-end.ts';
import { AgentLink } from '../../src/wire/session-link.ts';
import { type AgentEnd, memorySession, type NodeFacts } from '../../src/wire/session.ts';
import { node } from '../cluster/world.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { hostPaths } from './memory-files.ts';
import { serveSourceProcesses } from './releases/fake-process.ts';
import { respond } from './respond.ts';

export type Daemon = {
  readonly manager: Manager | null;
  readonly agent: Agent;
  readonly parts: NodeParts;
  readonly log: Log;
  /** From now on, its agent reports nothing, but stays connected. */
  readonly mute: () => void;
};

const idleUsage = {
  cpuShare: 0,
  memoryBytes: 1e9,
  memoryFreeBytes: 1e9,
  diskPath: '/data',
  diskBytes: 1e10,
  diskFreeBytes: 1e10,
};

/** Connects the real parts as src/daemon/compose-root.ts does. */
export async function startDaemon(cluster: Cluster, machine: Machine): Promise<Daemon> {
  const { name, nodeId, address, net } = machine;
  const { clock } = machine.process;
  const { random } = cluster.world;
  const log = logOf(cluster, machine);
  const engine = machine.slowEngine(cluster.transfersOf?.(machine));
  const bootId = `${name}-boot-${machine.bootCount}`;
  const facts: NodeFacts = {
    ...node,
    nodeId,
    hostname: name,
    bootId,
    daemonVersion: programVersion,
    ...(cluster.isSwarm ? { address } : {}),
  };
  const store = cluster.store.members.has(machine) ? cluster.store.open(machine) : null;
  const reachedNodes = (): number[] =>
    [...cluster.machines].flatMap((one) =>
      one.hasTunnels && machine.canConnect(one) ? (cluster.nodeOf(one)?.number ?? []) : [],
    );
  machine.hasTunnels = true;
  const manager =
    store &&
    createManager({
      store,
      clock,
      random,
      log,
      addressPools: [],
      machine: { nodeId, bootId },
      reachedNodes,
    });
  const session =
    manager === null || cluster.isSwarm ? leaderSession(cluster, machine, store) : ownSession(manager);
  const agent = await Agent.start({
    engine,
    net,
    clock,
    random,
    log,
    facts,
    session,
    ownStore: manager?.queries,
    defer: (callback) => void clock.after(0, callback),
    hostNames: () => ({
      hostResolvConf: 'nameserver 192.0.2.53\n',
      hostsFileOfHost: '127.0.0.1 localhost\n',
    }),
    dataDir: `${cluster.dir}/${name}/data`,
    runDir: `/${name}/run`,
    requestImage: null,
  });
  const queries = manager?.queries ?? queriesOf(() => agent.objects);
  const identity = { clusterId: 'cluster', nodeId, role: 'manager', memberId: nodeId } as const;
  let certificate: string | undefined;
  const membership = only<OwnMembership>({
    sessionProblem: null,
    now: only<Membership>({
      identity,
      managers: [],
      advertiseAddress: address,
      // Only its dates are read, and few runs need it.
      get credentials() {
        certificate ??= createCa({
          clusterId: 'cluster',
          nowMs: clock.nowMs(),
          random: seededRandom(1),
        }).certificate;
        return only<Membership['credentials']>({ certificate });
      },
    }),
  });
  // The step that demotes a manager changes the members itself.
  const opened = only<ManagerStore>({
    ...store,
    changeMembers: async () => only({}),
    wasRemoved: () => false,
  });
  const parts: NodeParts = {
    isolated: withIsolatedNetworks(net, []).isolated,
    nodeId,
    engine,
    net,
    queries,
    clock,
    random,
    facts,
    log,
    manager: manager && { ...manager, store: opened, sessions: null, splits: null, ownWriters: manager },
    eventLog: new EventLog({ queries, clock }),
    membership: cluster.isSwarm ? membership : null,
    daemon: only({
      isIntroduced: () => true,
      rootDir: `${cluster.dir}/${name}`,
      clientEnv: { FLOTILLA_SOCKET: `/${name}/run/flotilla.sock` },
      git: only({ runner: () => git.runner() }),
    }),
    builder: only({}),
    proxy: only({}),
    proxies: { httpProxy: new Secret(''), httpsProxy: new Secret(''), noProxy: '' },
    links: cluster.isSwarm ? linksOf(cluster, machine) : null,
    vitals: createVitals(clock, async () => idleUsage),
    lateRemovals: manager && new LateRemovals(clock, queries, engine.containers),
    withheld: () => agent.withheld,
    assigned: () => agent.objects,
    audit: only({ isOn: () => false, note: () => undefined }),
    refreshHost: async () => undefined,
    networkApplied: (revision) => agent.whenApplied(revision),
  };
  const dispatch = createDispatch(parts, allActions);
  const config = only<DaemonConfig>({
    rootDir: `/${name}`,
    runDir: `/${name}/run`,
    webhookListen: null,
  });
  const git: Git = gitOnDemand(config, dispatch.context, dispatch);
  serveSourceProcesses(cluster, machine, dispatch);
  void git.start();
  if (manager !== null) {
    // No message may leave the simulation, and it has no files for SQLite.
    const { notifications: _, history: _history, ...duties } = dutiesOf(dispatch);
    manager.runDuties(Object.values(duties).map((one) => onMachine(one, machine)));
  }
  return {
    manager,
    agent,
    log,
    parts,
    mute: () => void Object.assign(session, { send: () => undefined }),
  };
}

/** Lets a duty see the files of its machine. */
function onMachine(duty: Duty, { binds }: Machine): Duty {
  const load: Duty['load'] = async (term) =>
    (await duty.load(term)).map((one) => ({
      ...one,
      run: (work, signal) => hostPaths.run(binds, () => one.run(work, signal)),
    }));
  return { ...duty, load };
}

/** A part with only what the simulated commands use: they need no builder, certificates, or files of the store. */
function only<T>(part: Partial<NoInfer<T>>): T {
  return part as T;
}

function ownSession(manager: Manager): AgentEnd {
  const session = memorySession(queueMicrotask);
  manager.connectAgent(session.manager);
  return session.agent;
}

/** The real session, with its heartbeats and retries, over a simulated connection. */
function leaderSession(cluster: Cluster, machine: Machine, store: ClusterStore | null): AgentEnd {
  const { process, nodeId } = machine;
  const head = new Uint8Array();
  let connectedTo: string | null = null;
  const link = new AgentLink({
    dial: async () => {
      await process.clock.sleep(5);
      const { leader } = cluster;
      if (leader === null || !machine.canConnect(leader.machine)) throw new Error('no leader responds');
      const { manager, log } = leader.daemon;
      const [near, far] = process.connect(leader.machine.process);
      const peer =
        store === null
          ? { role: 'worker' as const, memberId: null }
          : { role: 'manager' as const, memberId: nodeId };
      const { clock } = leader.machine.process;
      const end = managerEnd({
        connection: { socket: far, head },
        peer: { nodeId, ...peer },
        clock,
        log,
      });
      end.tellManagers({ managers: [], needsHeld: manager?.needsHeld(end.peer) });
      manager?.connectAgent(end);
      connectedTo = leader.machine.nodeId;
      return { socket: near, head };
    },
    onManagers: () => undefined,
    onCall: () => undefined,
    onRole: () => undefined,
    clock: process.clock,
    random: cluster.world.random,
    log: logOf(cluster, machine),
  });
  store?.onLeadership(({ leaderId }) => {
    if (leaderId !== null && leaderId !== connectedTo) link.reconnect();
  });
  return link;
}

/** Only the leader's are used: see `runCommand`. */
function linksOf(cluster: Cluster, machine: Machine): Links {
  return {
    toLeader: (_, attempt) => attempt(null),
    toNode: (nodeId) => sendOver(nodeTransport(cluster, machine, nodeId), { name: `node ${nodeId}` }),
    lostQuorum: () => null,
    requireLeadership: async () => undefined,
  };
}

/** Calls from a manager to another node. */
function nodeTransport(cluster: Cluster, from: Machine, nodeId: string): HttpTransport {
  return async (request) => {
    await from.process.clock.sleep(2);
    const machine = [...cluster.machines].find(
      (one) => one.nodeId === nodeId && one.isRunning && from.canConnect(one),
    );
    const daemon = machine && cluster.daemons.get(machine.process);
    if (machine === undefined || daemon === undefined)
      throw new AppError({
        code: 'DAEMON_NODE_UNREACHABLE',
        message: `node ${nodeId} can't be reached`,
      });
    const routes = nativeRoutes(createDispatch(daemon.parts, allActions), { via: 'direct', nodeId });
    const connect = () => {
      const { process } = machine;
      const ends = from.process.connect(process);
      // As wire/call-watch.ts does for a node without power.
      const watch = (): void => {
        if (process.state === 'dead') ends[0].destroy();
        else if (!ends[0].destroyed) from.process.clock.after(10_000, watch);
      };
      watch();
      return ends;
    };
    return hostPaths.run(machine.binds, () => respond(request, { routes, log: daemon.log, connect }));
  };
}

/** Nothing that happens here is a reason for a daemon to log an error. */
function logOf({ world }: Cluster, { name }: Machine): Log {
  const log: Log = {
    ...silentLog,
    warn: (event, fields) => {
      if (event !== 'session.not-opened')
        world.detail(`${name} logs ${event} ${JSON.stringify(fields)}`);
    },
    error: (event, fields) => world.fail('error', `${name} logs ${event} ${JSON.stringify(fields)}`),
    child: () => log,
  };
  return log;
}
