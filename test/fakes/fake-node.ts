import { allActions } from '../../src/actions/all-actions.ts';
import type { Caller } from '../../src/actions/caller.ts';
import type { NodeParts } from '../../src/actions/context.ts';
import { type Actions, createDispatch, type Dispatch } from '../../src/actions/dispatch.ts';
import { createNode, type Node } from '../../src/actions/node.ts';
import type { Operation } from '../../src/api/operation.ts';
import { silentLog } from '../../src/base/log.ts';
import { type Send, sendOver } from '../../src/membership/send.ts';
import { realClock } from '../../src/os/real-clock.ts';
import type { HttpTransport } from '../../src/wire/http-client.ts';
import { compileOwnOperations } from './own-operations.ts';

export const noAudit = {
  isOn: () => false,
  note: () => undefined,
  flush: async () => undefined,
  close: () => undefined,
};

export type FakeNode = {
  readonly dispatch: Dispatch;
  /** Calls an operation as a user on the socket would. */
  readonly call: <T = unknown>(
    operation: Operation,
    input?: object,
    caller?: Partial<Caller>,
  ) => Promise<T>;
  readonly warnings: readonly string[];
  /** As its own actions see it. */
  readonly node: Node;
};

/** The real dispatcher and actions of a node that is in no cluster, with only the parts that a test uses. */
export function fakeNode(
  given: { [K in keyof NodeParts]?: unknown },
  actions: Actions = allActions,
): FakeNode {
  const parts = {
    nodeId: 'n1',
    manager: null,
    membership: null,
    links: null,
    lateRemovals: null,
    clock: realClock,
    log: silentLog,
    audit: noAudit,
    queries: { get: () => null, tasks: () => [] },
    ...given,
  } as NodeParts;
  compileOwnOperations(actions.all.map((one) => one.operation));
  const dispatch = createDispatch(parts, actions);
  const warnings: string[] = [];
  const call = (operation: Operation, input: object = {}, caller: Partial<Caller> = {}) => {
    const { body, ...parameters } = input as { body?: unknown };
    return dispatch(operation, async () => ({ parameters, body }), {
      via: 'socket',
      nodeId: parts.nodeId,
      peer: null,
      token: null,
      onNode: null,
      signal: new AbortController().signal,
      warn: (warning) => void warnings.push(warning),
      ...caller,
    });
  };
  const send: Send = (operation, input, { signal }) => {
    const defined = Object.entries(input).filter(([, value]) => value !== undefined);
    return call(operation, Object.fromEntries(defined), { via: 'direct', signal });
  };
  const node = createNode({ id: parts.nodeId, hostname: parts.nodeId, isHere: true }, send);
  return { dispatch, call: call as FakeNode['call'], warnings, node };
}

/** Another node, which answers on this transport. */
export function nodeOver(transport: HttpTransport, id = 'far'): Node {
  return createNode({ id, hostname: id, isHere: false }, sendOver(transport, { name: `node ${id}` }));
}
