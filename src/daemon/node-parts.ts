import { lookup } from 'node:dns/promises';
import { createAudit } from '../actions/access/audit.ts';
import type { NodeParts } from '../actions/context.ts';
import type { Agent } from '../agent/agent.ts';
import { noObjects } from '../agent/held.ts';
import type { Engine } from '../engine/engine.ts';
import type { Manager } from '../manager/manager.ts';
import { type Queries, queriesOf } from '../manager/queries.ts';
import { checkListen } from '../server/cluster-listener.ts';
import { findRunningDocker } from '../wire/docker-engine/socket.ts';
import type { DaemonConfig } from './config.ts';
import { isSocketOfDocker } from './mounted-sockets.ts';
import { withProcessEvents } from '../actions/events/container-events.ts';
import { EventLog } from '../actions/events/event-log.ts';
import { withImageEvents } from '../actions/events/image-events.ts';
import type { OwnMember } from './own-member.ts';
import type { RoleParts } from './role-parts.ts';
import { LateRemovals } from '../actions/containers/late-removals.ts';
import { historyOnDemand } from '../actions/history/on-demand.ts';
import { createVitals, type Vitals } from '../actions/problems/vitals.ts';
import type { Clock } from '../base/clock.ts';
import { createUsageMeter } from '../os/machine-usage.ts';
import { hostRefresher } from '../actions/projects/refresh-host.ts';

type Wiring = Pick<NodeParts, 'net' | 'proxy' | 'isolated' | 'facts' | 'clock' | 'random' | 'log'> & {
  readonly config: DaemonConfig;
  readonly member: OwnMember;
  /** null on a worker. */
  readonly manager: Manager | null;
  readonly role: RoleParts;
  readonly engine: Engine & Pick<NodeParts, 'builder'>;
  /** Other nodes are served while it starts. */
  readonly agent: Promise<Agent>;
  readonly restart: () => void;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly git: NodeParts['daemon']['git'];
  readonly createUiLink: NodeParts['daemon']['createUiLink'];
};

/** What the actions need of this node. `close` ends what was started for them. */
export function nodePartsOf(wiring: Wiring): NodeParts & { readonly close: () => void } {
  const { config, member, role, engine, net, agent, facts, clock, random, log, restart } = wiring;
  const { membership, expectRemoval } = member;
  const { nodeId } = facts;
  let started: Agent | null = null;
  // The daemon does not start if this fails.
  agent.then((one) => (started = one)).catch(() => undefined);
  const assigned: NodeParts['assigned'] = () => started?.objects ?? noObjects;
  const queries = wiring.manager?.queries ?? queriesOf(assigned);
  const ingress: NodeParts['ingress'] = async () => (await agent).ingress;
  const history = historyOnDemand({
    ...wiring,
    assigned,
    ingress,
    machineUsage: createUsageMeter(config.rootDir),
    path: `${config.rootDir}/history.db`,
  });
  const audit = createAudit({ ...role, clock, log, facts });
  const { HOME, PATH, DOCKER_CONFIG } = wiring.env;
  return {
    nodeId,
    facts,
    net,
    queries,
    clock,
    random,
    log,
    membership,
    etcd: member.etcd,
    ...withEvents(wiring, queries),
    ...role,
    history,
    vitals: vitalsOf(config, clock),
    audit,
    close: () => {
      role.close();
      audit.close();
    },
    builder: engine.builder,
    isolated: wiring.isolated,
    proxy: wiring.proxy,
    ingress,
    proxies: config.registries.proxies,
    lateRemovals: wiring.manager === null ? null : new LateRemovals(clock, queries, engine.containers),
    assigned,
    withheld: () => started?.withheld ?? [],
    isSocketOfDocker: (source) => isSocketOfDocker(config, source),
    dockerSocket:
      config.dockerHost === undefined ? undefined : () => findRunningDocker(config.dockerHost),
    sharedDirs: config.sharedDirs,
    refreshHost: hostRefresher({ agent, queries, clock, nodeId }),
    networkApplied: async (revision) => (await agent).whenApplied(revision),
    daemon: {
      rootDir: config.rootDir,
      runDir: config.runDir,
      git: wiring.git,
      keepsImages: config.keepImages,
      clientEnv: { HOME, PATH, DOCKER_CONFIG, FLOTILLA_SOCKET: config.socketPath },
      scanEnv: Object.fromEntries(
        Object.entries(wiring.env).flatMap(([name, value]) =>
          value !== undefined && /^(?:PATH|HOME|XDG_CACHE_HOME|(?:SYFT|GRYPE|SSL_CERT)_.*)$/.test(name)
            ? [[name, value]]
            : [],
        ),
      ),
      createUiLink: wiring.createUiLink,
      checkListen,
      expectRemoval,
      restart,
      isIntroduced: () => started?.hasHeard ?? false,
      follows: () => started?.authority ?? null,
      removeTasks: async () => (await agent).leave(),
    },
  };
}

/** The engine, and the log of what API calls do with it. */
function withEvents(
  { engine, clock, facts }: Wiring,
  queries: Queries,
): Pick<NodeParts, 'engine' | 'eventLog'> {
  const eventLog = new EventLog({ queries, clock });
  eventLog.followEngine(engine.containers, facts.nodeId);
  return {
    eventLog,
    engine: {
      ...engine,
      containers: withProcessEvents(engine.containers, (id, action, attributes) =>
        eventLog.addOfContainer(id, action, attributes),
      ),
      images: withImageEvents(engine.images, {
        nowMs: () => clock.nowMs(),
        add: (event) => eventLog.add(event),
      }),
    },
  };
}

/** A collision is a problem from the start, although routes and webhooks only take their ports once they are used. */
function vitalsOf({ rootDir, collisions }: DaemonConfig, clock: Clock): Vitals {
  const vitals = createVitals(clock, createUsageMeter(rootDir), async (host) =>
    (await lookup(host, { all: true })).map((one) => one.address),
  );
  for (const { keys, message } of collisions) vitals.noteListener(keys.join(' or '), message);
  return vitals;
}
