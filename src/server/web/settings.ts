import type { Permission } from '../../api/operation.ts';
import type { Role } from '../../model/user.ts';

/** The setting `ui`: docs/ui.md. */
export type WebSettings = {
  /** On loopback. */
  readonly port: number;
  /** null: it is not served to other machines. */
  readonly network: NetworkSettings | null;
};

export type NetworkSettings = {
  /** As browsers know it: `https://host:port`. */
  readonly origin: string;
  readonly host: string;
  readonly port: number;
  readonly certificateFile: string;
  readonly keyFile: string;
  readonly oidc: OidcSettings | null;
};

export type OidcSettings = {
  readonly issuer: string;
  readonly clientId: string;
  /** null for a public client. */
  readonly clientSecretFile: string | null;
  readonly scopes: readonly string[];
  readonly groupsClaim: string;
  readonly groups: Readonly<Record<string, Grant>>;
};

/** A permission is that of `swarm access-token`. A role without `projects` has all. */
export type Grant =
  | Permission
  | Role
  | { readonly role: 'viewer' | 'deployer'; readonly projects: readonly string[] };
