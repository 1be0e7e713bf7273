import type { NodeIngress } from '../agent/ingress.ts';
import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Random } from '../base/random.ts';
import type { Secret } from '../base/secret.ts';
import type { Builder } from '../engine/build/builder.ts';
import type { Engine } from '../engine/engine.ts';
import type { ProxySettings } from '../os/outbound/proxy-rules.ts';
import type { Proxy } from '../ingress/proxy.ts';
import type { Manager } from '../manager/manager.ts';
import type { Queries } from '../manager/queries.ts';
import type { ManagerStore } from '../manager/store/manager-store.ts';
import type { AgentSessions } from '../membership/agent-sessions.ts';
import type { EtcdLink } from '../membership/etcd-link.ts';
import type { Links } from '../membership/links.ts';
import type { OwnMembership } from '../membership/membership.ts';
import type { SplitWatch } from '../membership/split-watch.ts';
import type { Authority } from '../model/assignment.ts';
import type { Principal } from '../model/access/user.ts';
import type { NodeObjects } from '../model/assignment.ts';
import type { IsolatedNetworks } from '../net/isolated-networks.ts';
import type { Net } from '../net/net.ts';
import type { NodeFacts } from '../wire/session.ts';
import type { Access } from './access/access.ts';
import type { Audit } from './access/audit.ts';
import type { LateRemovals } from './containers/late-removals.ts';
import type { OwnHistory } from './history/own-history.ts';
import type { EventLog } from './events/event-log.ts';
import type { Leader, Node, OnBehalf } from './node.ts';
import type { Vitals } from './problems/vitals.ts';
import type { GitRuns } from './git/run-log.ts';
import type { WithheldTask } from '../model/problems/node-report.ts';

/** The parts of this node, as the daemon has connected them. */
export type NodeParts = {
  readonly nodeId: string;
  readonly facts: NodeFacts;
  readonly engine: Engine;
  readonly builder: Builder;
  readonly net: Net;
  readonly isolated: IsolatedNetworks;
  readonly proxy: Proxy;
  /** Resolves when the agent has started. */
  readonly ingress: () => Promise<NodeIngress>;
  /** On a worker, they only know its own assignment. */
  readonly queries: Queries;
  /** What this node's agent applies now. */
  readonly assigned: () => NodeObjects;
  readonly eventLog: EventLog;
  readonly audit: Audit;
  readonly history: OwnHistory;
  readonly vitals: Vitals;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly proxies: ProxySettings;
  /** null on a worker, and on a manager that waits for etcd. */
  readonly manager: ManagerParts | null;
  /** Only on a manager that uses etcd. */
  readonly etcd?: EtcdLink | undefined;
  /** Both are null outside of a cluster. */
  readonly membership: OwnMembership | null;
  readonly links: Links | null;
  /** null on a node without a store. */
  readonly lateRemovals: LateRemovals | null;
  readonly daemon: DaemonControls;
  /** Whether a mount of this path gets the socket of a real Docker on this node; absent: never. */
  readonly isSocketOfDocker?: (source: string) => boolean;
  /** The socket of a real Docker that runs on this machine. Absent: no other engine is looked for. */
  readonly dockerSocket?: (() => string | null) | undefined;
  /** Only in a virtual machine, such as that of a Mac: the directories that it gets from the user's computer. */
  readonly sharedDirs?: readonly string[] | undefined;
  /** Updates the manager's list of subnets that this host can reach. */
  readonly refreshHost: () => Promise<void>;
  readonly withheld: () => readonly WithheldTask[];
  /** Resolves when this node's network has applied a revision of the store. */
  readonly networkApplied: (revision: number) => Promise<void>;
};

/** On any manager, the released writes of `control` and `resources` work: the leader makes them for the others. */
export type ManagerParts = Pick<
  Manager,
  | 'control'
  | 'resources'
  | 'records'
  | 'holds'
  | 'dryRun'
  | 'admission'
  | 'noteHeartbeat'
  | 'noteStop'
  | 'noteShutdown'
  | 'gate'
> & {
  readonly store: ManagerStore;
  readonly samples: Manager['samples'];
  readonly schedules: Manager['schedules'];
  readonly runDuties: Manager['runDuties'];
  readonly whenAppliedElsewhere: Manager['whenAppliedElsewhere'];
  /** Both are null outside of a cluster. */
  readonly sessions: AgentSessions | null;
  readonly splits: Pick<SplitWatch, 'noteRestore' | 'warning'> | null;
  /** The same without the leader's help, for the calls that other managers send. */
  readonly ownWriters: Pick<Manager, 'control' | 'resources'>;
};

/** What actions need of the daemon itself. */
export type DaemonControls = {
  readonly rootDir: string;
  readonly runDir: string;
  /** The setting `keepImages`. */
  readonly keepsImages: boolean;
  readonly git: {
    readonly runner: () => Promise<GitRuns>;
    /** Opens the port. Errors: DAEMON_GIT_FAILED. */
    readonly webhookUrl: (projectName: string) => Promise<string>;
    /** Where browsers on other machines reach the web UI; null if they don't. */
    readonly uiOrigin: () => string | null;
  };
  /** The environment of a child process that calls this daemon as a user would. */
  readonly clientEnv: Readonly<Record<string, string | undefined>>;
  /** What syft and grype get of the daemon's environment. */
  readonly scanEnv: Readonly<Record<string, string>>;
  /** Serves the web UI. Out: a link that signs in with this token, or without one as the user of the socket. */
  readonly createUiLink: (
    token: Secret | null,
    warn: (warning: string) => void,
  ) => Promise<{ readonly url: string; readonly networkUrl?: string; readonly expiresMs: number }>;
  /** Whether the leader has recorded this node as ready since the daemon started. */
  readonly isIntroduced: () => boolean;
  /** The state that this node's containers are from. */
  readonly follows: () => Authority | null;
  /** Errors: if this address can't be listened on. */
  readonly checkListen: (address: string) => Promise<void>;
  /** From now on, the removal of this node's store from the cluster is expected, and not a failure. */
  readonly expectRemoval: () => void;
  /** Removes the containers that the cluster assigned to this node. */
  readonly removeTasks: () => Promise<void>;
  /** Restarts the daemon within its process, with the saved membership. */
  readonly restart: () => void;
};

/** What every action gets. */
export type Context = NodeParts & {
  /** Any node of the cluster; null is this one. Only a manager reaches others. `user`: for its `caller`. */
  readonly node: (id: string | null, user?: Principal) => Node;
  /** For operations that are declared to run on the leader. Pass the caller if the call is made for a user. */
  readonly leader: (caller?: OnBehalf) => Leader;
  readonly access: Access;
};

export type ManagerContext = Context & ManagerParts;

/** Errors: DAEMON_NOT_MANAGER. */
export function asManager(context: Context): ManagerContext {
  if (context.manager === null)
    throw context.membership?.now.wasRemoved === true ? wasRemoved() : notManager(true);
  return { ...context, ...context.manager };
}

function wasRemoved(): AppError {
  return new AppError({
    code: 'MANAGER_NODE_NOT_KNOWN',
    message: 'this node was removed from its cluster',
    hint: 'flotilla swarm leave --force, then join again; its volumes are kept',
  });
}

/** `isForUsers`: users with an access token could do this here. */
export function notManager(isForUsers: boolean = false): AppError {
  return new AppError({
    code: 'DAEMON_NOT_MANAGER',
    message:
      "this node is not a swarm manager; worker nodes can't be used to view or modify cluster state",
    hint:
      'run this command on a manager node' +
      (isForUsers
        ? '; or create a token there with flotilla swarm access-token, and set FLOTILLA_ACCESS_TOKEN here'
        : ''),
  });
}
