import type { Rank } from '../../model/access/user.ts';

/** The setting `ui`: docs/users.md. */
export type WebSettings = {
  /** On loopback. */
  readonly port: number;
  /** null: it is not served to other machines. */
  readonly network: NetworkSettings | null;
  /** For the published web UI. */
  readonly oidc?: OidcSettings;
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
  /** By verified address, or by `@domain`. */
  readonly emails?: Readonly<Record<string, Grant>> | undefined;
};

/** A rank without `projects` has all. */
export type Grant =
  | Rank
  | { readonly role: 'viewer' | 'deployer'; readonly projects: readonly string[] };
