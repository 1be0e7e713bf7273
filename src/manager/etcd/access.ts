import type { Secret } from '../../base/secret.ts';

/** How to reach etcd, and where in it the cluster is. */
export type EtcdAccess = {
  /** `HOST:PORT` or `[ADDRESS]:PORT`, of members of one etcd cluster. */
  readonly endpoints: readonly string[];
  /** Such as `/flotilla/`; a missing final slash is added. */
  readonly prefix: string;
  /** PEM texts. null: no TLS. Without `ca`, the CAs that Node.js trusts are used. */
  readonly tls: {
    readonly ca: string | null;
    readonly cert: string | null;
    readonly key: Secret | null;
  } | null;
  /** null: etcd has no authentication, or takes the user from the client certificate. */
  readonly login: { readonly user: string; readonly password: Secret } | null;
};
