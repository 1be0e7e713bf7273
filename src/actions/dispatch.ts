import type { Operation } from '../api/operation.ts';
import { joinSwarm } from '../api/swarm.ts';
import { type AppError, isAppError } from '../base/app-error.ts';
import { assert } from '../base/assert.ts';
import { isRecord } from '../base/record.ts';
import { isNotAccepted } from '../membership/ask-leader.ts';
import type { Links } from '../membership/links.ts';
import type { Send } from '../membership/send.ts';
import { Access } from './access/access.ts';
import { isOfUser, runForUser } from './access/user-calls.ts';
import type { Action, Input } from './action.ts';
import type { Caller } from './caller.ts';
import { checkInput, type GivenInput } from './check-input.ts';
import { requireContainer } from './containers/rejected-containers.ts';
import type { Context, NodeParts } from './context.ts';
import { type Destination, destinationOf } from './destination.ts';
import { createLeader, createNode } from './node.ts';
import { outlastingLeader } from './projects/outlast-leader.ts';
import { admitCaller } from './admit-caller.ts';

/**
 * The only way into the actions, for every server: checks the caller, then the input, and runs the call on the node
 * that its operation declares. `read` is only called for a caller who may. Out: a message, a stream or a `Serve`, as
 * the operation declares.
 */
export type Dispatch = (
  operation: Operation,
  read: () => Promise<GivenInput>,
  caller: Caller,
) => Promise<unknown>;

export type Actions = {
  readonly all: readonly Action[];
  /** A node's part of an operation that managers conduct. It replaces the action in direct calls. */
  readonly direct: readonly Action[];
};

/** `context`: for what the daemon does by itself. */
export function createDispatch(
  parts: NodeParts,
  actions: Actions,
): Dispatch & { readonly context: Context } {
  const { links, manager, nodeId } = parts;
  const [all, direct] = [byOperation(actions.all), byOperation(actions.direct)];
  const run = async (operation: Operation, input: Input, caller: Caller): Promise<unknown> => {
    const found = (caller.via === 'direct' ? direct.get(operation) : undefined) ?? all.get(operation);
    assert(found !== undefined, `${operation.method} ${operation.path} has no action`);
    if (operation.runsOn === 'containerNode') requireContainer(parts, operation, String(input['name']));
    return found.run(context, input, caller);
  };
  const sendHere: Send = (operation, input, call) =>
    run(operation, { ...input }, { ...call, via: 'direct', nodeId, peer: null, onNode: null });
  const hostnameOf = (id: string): string => parts.queries.get('node', id)?.hostname ?? id;
  // NOTE: outside of a cluster, a task of another node is left over from before this one left it.
  const isHere = (id: string): boolean => id === nodeId || links === null;
  const sendTo = (id: string): Send =>
    links === null || isHere(id) ? sendHere : links.toNode(id, hostnameOf(id));
  const node: Context['node'] = (given, user) => {
    const id = given ?? nodeId;
    return createNode({ id, hostname: hostnameOf(id), isHere: isHere(id) }, (operation, input, call) =>
      sendTo(id)(operation, input, { ...call, user }),
    );
  };
  const leader: Context['leader'] = (caller) => createLeader(links, sendHere, caller);
  const context: Context = { ...parts, node, leader, access: new Access({ ...parts, leader }) };

  const send = async (
    { operation, input, caller }: Call,
    destination: Destination,
  ): Promise<unknown> => {
    if (typeof destination === 'object') {
      // NOTE: the call has been checked, and an older worker would reject the user.
      const user = caller.onNode === null ? undefined : caller.user;
      return sendTo(destination.nodeId)(operation, input, { ...caller, user });
    }
    const here = (): Promise<unknown> => run(operation, input, caller);
    if (destination !== 'leader' || links === null) return here();
    const call = { operation, input, caller };
    const response = await onLeader(links, call, here, manager !== null);
    return manager === null ? response : outlastingLeader(context, call, response);
  };

  const dispatch: Dispatch = async (operation, read, caller) => {
    // What nodes ask of each other never waits for a clean-up, which may depend on it.
    const lateRemovals = operation.callers === 'users' ? parts.lateRemovals : null;
    const ready = async (): Promise<void> => {
      // The other node may have noticed an election later, or not at all.
      if (caller.via === 'peer' && (operation.runsOn !== 'thisManager' || caller.onNode !== null))
        await links?.requireLeadership();
      await lateRemovals?.finished();
    };
    const route = async (input: Input, checked: Caller, chosen?: Destination): Promise<unknown> => {
      await lateRemovals?.finishedOf(namesIn(input));
      const destination = chosen ?? destinationOf(parts, operation, input, checked);
      const result = await send({ operation, input, caller: checked }, destination);
      // NOTE: the warning asks for `swarm join`.
      const split =
        caller.via === 'socket' && operation !== joinSwarm ? manager?.splits?.warning() : null;
      if (split != null) caller.warn(split);
      return result;
    };
    if (isOfUser(operation, caller))
      return runForUser(context, { operation, read, caller }, { ready, route });
    admitCaller(parts, operation, caller);
    await ready();
    return route(checkInput(operation, await read()), caller);
  };
  const { etcd } = parts;
  if (etcd === undefined || manager !== null) return Object.assign(dispatch, { context });
  // A manager that waits for etcd works like a worker, but has another reason to refuse calls.
  const waiting: Dispatch = (...call) =>
    dispatch(...call).catch((error: unknown) => {
      throw (isAppError(error, 'DAEMON_NOT_MANAGER') ? etcd.problem() : null) ?? error;
    });
  return Object.assign(waiting, { context });
}

/** The containers and the project that a call names, including a container that it creates. */
function namesIn({ name, to, project, body }: Input): unknown[] {
  const created = isRecord(body) ? body['container'] : null;
  return [name, to, project, isRecord(created) ? created['name'] : null];
}

function byOperation(actions: readonly Action[]): ReadonlyMap<Operation, Action> {
  return new Map(actions.map((one) => [one.operation, one]));
}

type Call = { readonly operation: Operation; readonly input: Input; readonly caller: Caller };

const unanswered: readonly string[] = ['WIRE_LOST', 'MANAGER_NO_QUORUM', 'MANAGER_STORE_UNAVAILABLE'];

/** `hasStore`: this node has a copy of the store, and can answer a read that the leader can't. */
async function onLeader(
  links: Links,
  { operation, input, caller }: Call,
  here: () => Promise<unknown>,
  hasStore: boolean,
): Promise<unknown> {
  const call = (): Promise<unknown> =>
    links.toLeader(
      operation,
      (send) => (send === null ? here() : send(operation, input, caller)),
      caller.signal,
    );
  if (!hasStore || operation.method !== 'GET') return call();
  const fromCopy = ({ code, message }: AppError): Promise<unknown> => {
    caller.warn(`${code}: this may be outdated: ${message}`);
    return here();
  };
  const lost = links.lostQuorum();
  if (lost !== null) return fromCopy(lost);
  try {
    return await call();
  } catch (error) {
    if (!isAppError(error) || caller.signal.aborted) throw error;
    if (isNotAccepted(error) || unanswered.includes(error.code)) return fromCopy(error);
    // NOTE: the copy of the store has everything, so a list that an older leader doesn't know is complete.
    if (error.code === 'DAEMON_NODE_OUTDATED') return here();
    throw error;
  }
}
