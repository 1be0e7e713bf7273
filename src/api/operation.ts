import type { Fields, Shape, ValuesOf } from '../base/shape.ts';
import type { Permission } from '../model/access/user.ts';

/**
 * The declaration of one API operation: the daemon implements it, clients call it, and docs/api.md and
 * schemas/api.json are generated from it. README.md explains how to add one.
 */
export type Operation<
  P extends Fields = Fields,
  B extends Body = Body,
  A extends ResponseBody = ResponseBody,
> = {
  readonly method: Method;
  /** `{name}` matches one path segment, `{name...}` also slashes. The names are keys of `parameters`. */
  readonly path: string;
  /** What a user needs to call it. */
  readonly permission: Permission;
  readonly callers: Callers;
  readonly runsOn: RunsOn;
  /** For the reference: what it does, in one sentence. */
  readonly summary: string;
  /**
   * Parameters that are not in the path are in the query: strings, numbers, booleans, and lists as
   * repeated parameters.
   */
  readonly parameters: P;
  readonly body: B;
  readonly response: A;
  /** What happens to keys of a newer version; `dropped`: only if the request has the same effect without them. */
  readonly newKeys: 'refused' | 'dropped';
  /** A worker can make the leader call it on that worker, so the leader only reads a small response. */
  readonly isBrief: boolean;
  /** It changes nothing, although its method is not GET. */
  readonly isQuery?: true;
};

export type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

/**
 * - users: on any node's socket. All others are operations between nodes:
 * - managers, nodes: with a valid certificate of the cluster
 * - returningNodes: also with a certificate that has recently expired, or is not valid yet
 * - anyone: the response is public, or the request contains a join token
 */
export type Callers = 'users' | 'managers' | 'nodes' | 'returningNodes' | 'anyone';

/**
 * Where the dispatcher runs a call. A worker only sends calls to other nodes for users with an access token.
 * - here: on the node that was asked
 * - thisManager: the same, because it concerns that machine; but it needs the store, so workers refuse it
 * - manager: on the node that was asked if that is a manager, otherwise on the leader
 * - managerIfProject: as `manager` if the parameter `project` is given, otherwise as `here`
 * - leader: on the leader. Without a quorum, a manager answers a GET from its copy of the store
 * - containerNode: on the node of the container in the parameter `name`
 * - namedNode: on the node whose ID is the parameter `node`
 */
export type RunsOn =
  | 'here'
  | 'thisManager'
  | 'manager'
  | 'managerIfProject'
  | 'leader'
  | 'containerNode'
  | 'namedNode';

/** One JSON value. */
export type Message<T> = { readonly kind: 'message'; readonly shape: Shape<T> };
/** A stream of JSON values, one per line. */
export type Events<T> = { readonly kind: 'events'; readonly shape: Shape<T> };
export type Bytes = { readonly kind: 'bytes'; readonly mediaType: string };
/** The HTTP connection is upgraded to another protocol, in both directions. */
export type Connection = { readonly kind: 'connection'; readonly protocol: string };
export type Nothing = { readonly kind: 'nothing' };

export type Body = Message<unknown> | Events<unknown> | Bytes | Nothing;
export type ResponseBody = Message<unknown> | Events<unknown> | Bytes | Connection;

/** The input of a call: the parameters by name, and `body` if the operation has one. */
export type InputOf<P extends Fields, B extends Body> = ValuesOf<P> &
  (B extends Message<infer T>
    ? { readonly body: T }
    : B extends Events<infer T>
      ? { readonly body: AsyncIterable<T> }
      : B extends Bytes
        ? { readonly body: AsyncIterable<Uint8Array> }
        : unknown);

const nothing: Nothing = { kind: 'nothing' };

const defaults = { parameters: {}, body: nothing, callers: 'users', newKeys: 'refused', isBrief: false };

type Declaration<P, B, A> = Pick<Operation, 'method' | 'path' | 'permission' | 'runsOn' | 'summary'> &
  Partial<Pick<Operation, 'callers' | 'newKeys' | 'isBrief' | 'isQuery'>> & {
    readonly parameters?: P;
    readonly body?: B;
    readonly response: A;
  };

/*@__NO_SIDE_EFFECTS__*/
export function operation<
  A extends ResponseBody,
  P extends Fields = Record<never, never>,
  B extends Body = Nothing,
>(declaration: Declaration<P, B, A>): Operation<P, B, A> {
  // NOTE: the omitted fields match the defaults of the type parameters.
  return { ...defaults, ...declaration } as unknown as Operation<P, B, A>;
}

/*@__NO_SIDE_EFFECTS__*/
export function message<T>(shape: Shape<T>): Message<T> {
  return { kind: 'message', shape };
}

/*@__NO_SIDE_EFFECTS__*/
export function events<T>(shape: Shape<T>): Events<T> {
  return { kind: 'events', shape };
}

/*@__NO_SIDE_EFFECTS__*/
export function bytes(mediaType: string): Bytes {
  return { kind: 'bytes', mediaType };
}

/*@__NO_SIDE_EFFECTS__*/
export function connection(protocol: string): Connection {
  return { kind: 'connection', protocol };
}

/** In the query of a call from a manager to the leader: the ID of the node that is to run it. */
export const onNodeParameter = 'onNode';

/** In the query of a call from a manager: the viewer or deployer that it is made for, as JSON. */
export const asUserParameter = 'asUser.json';

/** The names of the parameters in a path. */
export function namesInPath(path: string): readonly string[] {
  return Array.from(path.matchAll(/\{(\w+)(?:\.\.\.)?\}/g), (match) => match[1] ?? '');
}

/** The path and query of a call. */
export function targetOf(
  { path, parameters }: Operation,
  input: Readonly<Record<string, unknown>>,
): string {
  const inPath = new Set(namesInPath(path));
  const query = Object.keys(parameters).flatMap((name) => {
    const value = input[name];
    if (inPath.has(name) || value === undefined || value === null) return [];
    return (Array.isArray(value) ? value : [value]).map(
      (one) => `${encodeURIComponent(name)}=${encodeURIComponent(String(one))}`,
    );
  });
  const filled = path.replace(/\{(\w+)(?:\.\.\.)?\}/g, (_, name: string) =>
    encodeURIComponent(String(input[name])),
  );
  return query.length === 0 ? filled : `${filled}?${query.join('&')}`;
}
