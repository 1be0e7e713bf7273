import type { AssignmentUpdate } from '../model/assignment-update.ts';
import type {
  AgentReport,
  Assignment,
  Authority,
  HeldObjects,
  NodeActivity,
} from '../model/assignment.ts';
import type { SectionVersions } from '../model/directory/sections.ts';
import type { OverlaySupport } from '../model/node-network.ts';
import type { NodeSample } from '../model/samples.ts';
import type { RefusalReason } from '../model/problems/refusals.ts';

/** What a node reports about itself when its session begins. */
export type NodeFacts = {
  readonly nodeId: string;
  readonly hostname: string;
  readonly os: string;
  readonly architecture: string;
  readonly cpuCount: number;
  readonly memoryBytes: number;
  readonly daemonVersion: string;
  readonly bootId: string;
  readonly hostSubnets: readonly string[];
  /** The address that other nodes use for it; absent on a laptop. */
  readonly address?: string;
  /** The addresses of its interfaces. The link to the leader adds them, because they change. */
  readonly hostAddresses?: readonly string[];
  /** Identifies the CAs that it trusts; missing on a laptop. */
  readonly trustDigest?: string;
  /** As in its reports: with this, networks can span a new node as soon as it is ready. */
  readonly overlay?: OverlaySupport;
};

/** The second kind is for agents whose hello has no `sections`, and from leaders that ignore them. */
export type AssignmentMessage =
  | { readonly kind: 'update'; readonly update: AssignmentUpdate }
  | { readonly kind: 'assignment'; readonly assignment: Assignment };

export type ManagerMessage =
  | AssignmentMessage
  /** The answer to `ask-applied`. */
  | { readonly kind: 'applied-everywhere'; readonly revision: number }
  | TrafficMessage;
/** Only for agents whose hello has `hasSamples`. */
export type TrafficMessage =
  /** `serviceIds`: whose containers are measured; null: all. */
  | {
      readonly kind: 'ask-sample';
      readonly round: number;
      readonly serviceIds: readonly string[] | null;
    }
  /** Requests an answer once the node's proxy has withdrawn this container, and finished its requests to it. */
  | { readonly kind: 'ask-idle'; readonly taskId: string; readonly round: number }
  /** The answer to `ask-drained`. */
  | { readonly kind: 'drained'; readonly taskId: string; readonly round: number };
export type AgentMessage =
  | {
      readonly kind: 'hello';
      readonly facts: NodeFacts;
      /** null: the node has nothing yet, or the leader doesn't need it. */
      readonly held: HeldObjects | null;
      /** The authority of its last assignment, if it leaves out `held`. */
      readonly follows?: Authority | undefined;
      /** What it has of the directory; missing up to version 0.2. */
      readonly sections?: SectionVersions | undefined;
      readonly hasSamples?: boolean | undefined;
      readonly activity?: NodeActivity | undefined;
    }
  | { readonly kind: 'report'; readonly report: AgentReport }
  /** An update didn't fit the previous one: the manager has to begin again, with whole sections. */
  | { readonly kind: 'ask-whole' }
  /** Its network has applied the assignment of this revision. Only sent if other nodes can reach it. */
  | { readonly kind: 'applied'; readonly revision: number }
  /** Requests an answer once the networks of all other nodes have applied this revision. */
  | { readonly kind: 'ask-applied'; readonly revision: number }
  | { readonly kind: 'sample'; readonly round: number; readonly sample: NodeSample }
  /** Requests an answer once all other nodes have answered `ask-idle` for this container of its own. */
  | { readonly kind: 'ask-drained'; readonly taskId: string; readonly round: number }
  | { readonly kind: 'idle'; readonly taskId: string; readonly round: number };

/**
 * One end of a session: ordered, typed and bidirectional. Messages are delivered in order, and never while
 * the sender is still running.
 */
export type SessionEnd<Sent, Received> = {
  readonly send: (message: Sent) => void;
  /** There is one listener; messages that arrive before it is set are kept. */
  readonly onMessage: (listener: (message: Received) => void) => void;
  readonly onClose: (listener: () => void) => void;
  readonly close: () => void;
  /**
   * The time since the last message or heartbeat from the other end, by the monotonic clock; null if both are
   * in one process.
   */
  readonly silentMs: () => number | null;
};
/** `needsHeld`: false if the leader would adopt nothing from this node. */
export type Greeting = { readonly needsHeld: boolean };
export type AgentEnd = SessionEnd<AgentMessage, ManagerMessage> & {
  /**
   * Called whenever the session is opened: immediately if both ends are in one process, and after each
   * reconnect. The agent then introduces itself.
   */
  readonly onOpen: (listener: (greeting: Greeting) => void) => void;
  /** Whether a manager has turned this node away. Missing if both ends are in one process. */
  readonly wasRefused?: () => boolean;
};
export type ManagerEnd = SessionEnd<ManagerMessage, AgentMessage> & {
  /** The authenticated node of the other side; null if both are in one process. */
  readonly peer: { readonly nodeId: string; readonly role: 'manager' | 'worker' } | null;
  /** The address that the connection comes from. */
  readonly address?: string | undefined;
  /** The manager has accepted the node's introduction. */
  readonly admit?: () => void;
  /** Tells the node why it is not accepted, and ends the session. */
  readonly refuse?: (reason: RefusalReason) => void;
  /** Asks the node to respond now. Calls back when something arrives from it; never if the session ends. */
  readonly probe: (onResponse: () => void) => void;
  /** What has been sent, but is still in this process; missing if both ends are in it. */
  readonly unsentBytes?: () => number;
};

/** Starts to receive whole messages, and returns how to send them. An empty one is a heartbeat. */
export type Framing = (
  onPayload: (payload: Buffer) => void,
  onProblem: (reason: string) => void,
) => FrameWriter;

export type FrameWriter = {
  /** In: the text of a message in parts; none for a heartbeat, which may overtake messages. */
  readonly write: (parts: readonly string[]) => void;
  /** About how much is still in this process. */
  readonly unsentBytes: () => number;
};

/**
 * The in-memory transport for a manager and an agent in one process. `defer` runs a callback after the
 * current one, like queueMicrotask.
 */
export function memorySession(defer: (callback: () => void) => void): {
  readonly agent: AgentEnd;
  readonly manager: ManagerEnd;
} {
  const toAgent = mailbox<ManagerMessage>(defer);
  const toManager = mailbox<AgentMessage>(defer);
  const closers: (() => void)[] = [];
  let isClosed = false;
  const close = (): void => {
    if (isClosed) return;
    isClosed = true;
    defer(() => {
      for (const closer of closers) closer();
    });
  };
  const shared = {
    onClose: (listener: () => void) => void closers.push(listener),
    close,
    silentMs: () => null,
  };
  return {
    agent: {
      send: (message) => isClosed || toManager.put(message),
      onMessage: toAgent.listen,
      onOpen: (listener) => listener({ needsHeld: true }),
      ...shared,
    },
    manager: {
      send: (message) => isClosed || toAgent.put(message),
      onMessage: toManager.listen,
      peer: null,
      probe: defer,
      ...shared,
    },
  };
}

function mailbox<T>(defer: (callback: () => void) => void): {
  put: (message: T) => void;
  listen: (listener: (message: T) => void) => void;
} {
  const queue: T[] = [];
  let listener: ((message: T) => void) | null = null;
  let isScheduled = false;
  const drain = (): void => {
    isScheduled = false;
    for (
      let message = queue.shift();
      message !== undefined && listener !== null;
      message = queue.shift()
    )
      listener(message);
  };
  const schedule = (): void => {
    if (isScheduled || listener === null || queue.length === 0) return;
    isScheduled = true;
    defer(drain);
  };
  return {
    put: (message) => {
      queue.push(message);
      schedule();
    },
    listen: (next) => {
      listener = next;
      schedule();
    },
  };
}
