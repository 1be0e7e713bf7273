import { bytes, type Codec, type Decoded, int64, list, message, one, string } from './protobuf.ts';

export type Method<In, Out> = {
  readonly path: string;
  readonly request: Codec<In>;
  readonly response: Codec<Out>;
};

/** Returns a function that declares the methods of this service. */
export function service(name: string) {
  return <In, Out>(method: string, request: Codec<In>, response: Codec<Out>): Method<In, Out> => ({
    path: `/${name}/${method}`,
    request,
    response,
  });
}

export type RpcStatus = Decoded<typeof rpcStatus>;
export const rpcStatus = message({
  code: int64(1),
  message: string(2),
  details: list(one(3, message({ typeUrl: string(1), value: bytes(2) }))),
});
