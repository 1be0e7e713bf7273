import {
  flag,
  listOf,
  named,
  none,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';
import { connection, events, message, operation } from './operation.ts';
import { certificateStatus } from './certificates.ts';
import { type Settings, updateParameters, updateSummary } from '../model/kept-settings.ts';

export const createUiLink = operation({
  method: 'POST',
  path: '/v1/ui/links',
  isQuery: true,
  permission: 'read',
  runsOn: 'thisManager',
  summary:
    "Serve the web UI on loopback, and create a link that signs in once, with the caller's permission. " +
    '`networkUrl`: the same link on the TLS listener. Only served on the socket',
  response: message(object({ url: text, networkUrl: optional(text), expiresMs: number })),
});

export type UiPublication = ValueOf<typeof uiPublication>;
const uiPublication = named(
  'UiPublication',
  'Where the web UI, the API and webhooks are published. `allow`: the subnets of the clients; empty for all.',
  object({ url: text, host: text, allow: listOf(text), certificate: nullable(certificateStatus) }),
);

export const publicationSettings: Settings = { tls: 'tls', allow: 'allow' };

export const publishUi = operation({
  method: 'PUT',
  path: '/v1/ui/publication',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Serve the web UI, the API and webhooks under a host name, through the proxies of all nodes. ' +
    updateSummary,
  parameters: updateParameters,
  body: message(
    object({ name: text, tls: optional(oneOf('auto', 'internal')), allow: optional(listOf(text)) }),
  ),
  response: message(object({ publication: uiPublication, warnings: listOf(text) })),
});

export const inspectUiPublication = operation({
  method: 'GET',
  path: '/v1/ui/publication',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Show where the web UI is published; null if it is not',
  response: message(object({ publication: nullable(uiPublication) })),
});

export const unpublishUi = operation({
  method: 'DELETE',
  path: '/v1/ui/publication',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Stop serving the web UI through the proxies, and end the sessions that were started there',
  response: message(none),
});

export const relayUi = operation({
  method: 'POST',
  path: '/v1/cluster/ui',
  permission: 'read',
  callers: 'nodes',
  runsOn: 'leader',
  summary: "Carry a connection for the published web UI from the calling node's proxy to the leader",
  response: connection('flotilla'),
});

export const watchChanges = operation({
  method: 'GET',
  path: '/v1/changes',
  permission: 'read',
  runsOn: 'manager',
  summary:
    'Report which kinds of objects have changed, so that a client can read them again; at least every two ' +
    'seconds, even if none has. `problem`: why this manager may be outdated',
  response: events(
    object({
      nowMs: number,
      kinds: listOf(text),
      problem: nullable(object({ code: text, message: text, hint: optional(text) })),
    }),
  ),
});

/** What all paths of operations begin with. */
export const apiPrefix = '/v1/';

/** Signing in is a matter of the web listeners, not of the dispatcher: docs/users.md describes it. */
export const signIn = {
  /** GET: the `Session`. POST with a `code`, an `invitation` or a `token`: starts one. DELETE: ends it. */
  sessionPath: '/auth/session',
  oidcPath: '/auth/oidc',
  oidcCallbackPath: '/auth/oidc/callback',
  /** Carries the key of a session, without which its cookie is worthless. */
  keyHeader: 'flotilla-session',
  /** A WebSocket can't have that header, so it offers this subprotocol, and the key as a second one. */
  socketProtocol: 'flotilla',
} as const;

export type Session = ValueOf<typeof sessionShape>;
export const sessionShape = object({
  /** null: not signed in. */
  user: nullable(
    object({
      name: text,
      permission: oneOf('read', 'change', 'admin'),
      /** Both only for a viewer or a deployer. */
      role: optional(oneOf('viewer', 'deployer')),
      projects: optional(nullable(listOf(text))),
    }),
  ),
  /** Only in the response that starts the session. */
  key: optional(text),
  /** Only in the response to an invitation: the new token of its user. */
  token: optional(text),
  /** Where other machines sign in. Only for someone who has signed in. */
  networkUrl: optional(text),
  acceptsTokens: flag,
  hasOidc: flag,
});

/** See wire/proxy-passage.ts. */
export const passagePath = '/v1/passage';

/** Where the web listeners offer the npm package of the command. */
export const clientPath = '/client.tgz';
