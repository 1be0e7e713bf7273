import { randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import type { Duplex } from 'node:stream';
import { connect, type SecureContext } from 'node:tls';
import { noObjects } from '../../../src/agent/held.ts';
import { Inbox } from '../../../src/agent/inbox.ts';
import { type Client, createClient } from '../../../src/api/client.ts';
import { answerCall, openSession } from '../../../src/api/membership.ts';
import { AppError } from '../../../src/base/app-error.ts';
import { silentLog } from '../../../src/base/log.ts';
import { programVersion } from '../../../src/base/version.ts';
import { managerAddress } from '../../../src/membership/addresses.ts';
import { askLeader } from '../../../src/membership/ask-leader.ts';
import { withinTime } from '../../../src/membership/managers.ts';
import type { Membership } from '../../../src/membership/membership.ts';
import type { AssignmentUpdate } from '../../../src/model/assignment-update.ts';
import type { Authority, HeldObjects, NodeObjects } from '../../../src/model/assignment.ts';
import type { TaskObject, TaskState, TaskStatus } from '../../../src/model/task-object.ts';
import { realClock as clock } from '../../../src/os/real-clock.ts';
import { realRandom } from '../../../src/os/real-random.ts';
import {
  type HttpTransport,
  type SwitchedConnection,
  transportOver,
} from '../../../src/wire/http-client.ts';
import { secureContextOf } from '../../../src/wire/node-tls.ts';
import { AgentLink } from '../../../src/wire/session-link.ts';
import type { Framing, NodeFacts } from '../../../src/wire/session.ts';
import { overWebSocket } from '../../../src/wire/web-socket.ts';

/** What all agents of a process have done so far. */
export type Counts = {
  /** Sessions that have got their first assignment. */
  sessions: number;
  /** The highest term that any has heard of, and how many have had their assignment in it. */
  term: number;
  inTerm: number;
  tasks: number;
  running: number;
  /** Tasks that were to stop or to be removed. */
  ended: number;
  /** Updates that did not fit the one before. */
  mismatches: number;
  receivedBytes: number;
};

/** As in agent/task-resources.ts and membership/managers.ts. */
const waitMsMax = { announce: 1_000, dial: 5_000 };
const image = { id: `sha256:${'0'.repeat(64)}`, hasVolumes: false, hasHealthcheck: false };
/** The leader only asks for problems with firewalls. */
const callServer = createServer((request, response) =>
  request.resume().on('end', () => response.end('[]')),
);

/**
 * A node without an engine or a network. It has the real session of an agent, and sends what one sends: it introduces
 * itself with what it has, confirms assignments, and reports each container as starting, and as running once the other
 * nodes know it.
 */
export class SimulatedAgent {
  readonly #facts: NodeFacts;
  readonly #counts: Counts;
  readonly #context: SecureContext;
  readonly #link: AgentLink;
  readonly #inbox: Inbox;
  /** false: it skips the entries of the directory, which a thousand agents can't keep in one process. */
  readonly #readsAll: boolean;
  #objects: NodeObjects = noObjects;
  readonly #statuses = new Map<string, TaskStatus>();
  /** Task → the revision that the other nodes have to apply. */
  readonly #starting = new Map<string, number>();
  #managers: readonly string[];
  #authority: Authority | null = null;

  constructor(
    { identity, credentials, managers, advertiseAddress }: Membership,
    options: { readonly hostname: string; readonly counts: Counts; readonly readsAll: boolean },
  ) {
    this.#facts = {
      nodeId: identity.nodeId,
      hostname: options.hostname,
      os: 'linux',
      architecture: 'amd64',
      cpuCount: 16,
      memoryBytes: 64e9,
      daemonVersion: programVersion,
      bootId: 'boot',
      hostSubnets: ['198.18.0.0/15'],
      address: managerAddress(advertiseAddress).host,
      overlay: { publicKey: randomBytes(32).toString('base64'), acceptsDirect: true },
    };
    this.#counts = options.counts;
    this.#context = secureContextOf(credentials);
    this.#managers = managers;
    this.#inbox = new Inbox(identity.nodeId);
    this.#readsAll = options.readsAll;
    this.#link = new AgentLink({
      dial: (signal) => this.#dial(signal),
      onManagers: (known) => void (this.#managers = known.managers),
      onCall: (callId) => void this.#answer(callId).catch(() => undefined),
      onRole: () => undefined,
      clock,
      random: realRandom,
      log: silentLog,
    });
    this.#link.onMessage((message) => {
      if (message.kind === 'update') this.#follow(message.update);
      else if (message.kind === 'applied-everywhere') this.#start(message.revision);
    });
    this.#link.onOpen(({ needsHeld }) => {
      const past = needsHeld
        ? { held: this.#held() }
        : { held: null, follows: this.#authority ?? undefined };
      const sections = this.#inbox.open();
      this.#link.send({ kind: 'hello', facts: this.#facts, ...past, sections, hasSamples: true });
      this.#report([...this.#statuses.keys()]);
    });
  }

  #follow(update: AssignmentUpdate): void {
    const { authority, tasks } = update;
    const { revision } = authority;
    if (authority.term > this.#counts.term)
      [this.#counts.term, this.#counts.inTerm] = [authority.term, 0];
    if (authority.term === this.#counts.term && authority.term !== this.#authority?.term)
      this.#counts.inTerm += 1;
    this.#authority = authority;
    if (update.sequence === 0) this.#counts.sessions += 1;
    const objects = this.#inbox.take({ kind: 'update', update });
    if (objects === null) this.#counts.mismatches += 1;
    else this.#objects = objects;
    const ended = tasks.filter(({ task }) => ['stopped', 'removed'].includes(task.desired));
    this.#counts.ended += ended.length;
    const added = tasks.filter(
      ({ task }) => task.desired === 'running' && this.#statuses.get(task.id)?.desired !== 'running',
    );
    for (const { task } of added) {
      this.#statuses.set(task.id, statusOf(task.status, 'starting'));
      this.#starting.set(task.id, revision);
    }
    this.#counts.tasks += added.length;
    this.#link.send({ kind: 'applied', revision });
    this.#reachAtOnce(tasks.map((one) => one.task));
    if (added.length === 0) return;
    this.#report(added.map(({ task }) => task.id));
    this.#link.send({ kind: 'ask-applied', revision });
    clock.after(waitMsMax.announce, () => this.#start(revision));
  }

  /** The states of an update, other than running. */
  #reachAtOnce(tasks: readonly TaskObject[]): void {
    const ids: string[] = [];
    for (const { id, desired, status } of tasks) {
      if (desired === 'running' || desired === 'stopped') continue;
      this.#statuses.set(id, { ...status, state: desired, desired, image });
      this.#starting.delete(id);
      ids.push(id);
    }
    this.#report(ids);
    for (const { id, desired } of tasks) if (desired === 'removed') this.#statuses.delete(id);
  }

  #start(revision: number): void {
    const ids = [...this.#starting].filter(([, needed]) => needed <= revision).map(([id]) => id);
    for (const id of ids) {
      const status = this.#statuses.get(id);
      if (status !== undefined) this.#statuses.set(id, statusOf(status, 'running'));
      this.#starting.delete(id);
    }
    this.#counts.running += ids.length;
    this.#report(ids);
  }

  #report(ids: readonly string[]): void {
    const tasks = ids.flatMap((taskId) => {
      const status = this.#statuses.get(taskId);
      return status === undefined ? [] : [{ taskId, status }];
    });
    if (tasks.length > 0)
      this.#link.send({
        kind: 'report',
        report: { nodeId: this.#facts.nodeId, tasks, removedVolumes: [] },
      });
  }

  #held(): HeldObjects | null {
    if (this.#authority === null) return null;
    return {
      authority: this.#authority,
      bootId: this.#facts.bootId,
      networks: this.#objects.networks,
      volumes: this.#objects.volumes,
      tasks: this.#objects.tasks.flatMap((one) => {
        const status = this.#statuses.get(one.task.id);
        return status === undefined ? [] : { ...one, task: { ...one.task, status } };
      }),
    };
  }

  /** Like `dialLeader`, but from the node's own address: a manager limits the handshakes of each. */
  async #dial(signal: AbortSignal): Promise<SwitchedConnection> {
    const ask = (address: string, ended: AbortSignal): Promise<SwitchedConnection> =>
      withinTime({ clock, signal: ended, ms: waitMsMax.dial }, (limit) =>
        createClient(overWebSocket(this.#transport(address))).connect(openSession, {}, limit),
      );
    const { framing, ...connection } = await askLeader({
      managers: () => this.#managers,
      nextIf: 'slow',
      clock,
      signal,
      ask,
    });
    if (framing === undefined) throw new Error('the session is not a WebSocket');
    const counted: Framing = (onPayload, onProblem) =>
      framing((payload) => {
        this.#counts.receivedBytes += payload.length;
        onPayload(this.#readsAll ? payload : withoutEntries(payload));
      }, onProblem);
    return { ...connection, framing: counted };
  }

  async #answer(callId: string): Promise<void> {
    const client: Client<SwitchedConnection> = createClient(this.#transport(this.#managers[0] ?? ''));
    const { socket, head } = await client.connect(answerCall, { callId });
    if (head.length > 0) socket.unshift(head);
    callServer.emit('connection', socket);
    socket.resume();
  }

  #transport(address: string): HttpTransport<Duplex> {
    const options = {
      ...managerAddress(address),
      localAddress: this.#facts.address,
      secureContext: this.#context,
      checkServerIdentity: () => undefined,
    };
    const error = (): AppError =>
      new AppError({ code: 'WIRE_NO_MANAGER', message: `${address} is silent` });
    return transportOver({
      dial: () => connect(options),
      openEvent: 'secureConnect',
      unreachable: error,
      lost: error,
    });
  }
}

function statusOf(before: TaskStatus, state: TaskState): TaskStatus {
  return {
    ...before,
    state,
    desired: 'running',
    image,
    startedMs: state === 'running' ? Date.now() : null,
  };
}

/** An update whose sections only have their names and versions. See wire/update-text.ts. */
function withoutEntries(payload: Buffer): Buffer {
  const parts: Buffer[] = [];
  let start = 0;
  for (
    let end = payload.indexOf(',"changes":{');
    end >= 0;
    end = payload.indexOf(',"changes":{', start)
  ) {
    parts.push(payload.subarray(start, end));
    const next = payload.indexOf('},{"section":', end);
    start = next < 0 ? payload.length - '}]}}'.length : next;
  }
  return Buffer.concat([...parts, payload.subarray(start)]);
}
