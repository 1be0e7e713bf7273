import {
  either,
  integerFrom,
  listOf,
  mapOf,
  object,
  oneOf,
  optional,
  parseStrict,
  text,
  textLike,
  type ValueOf,
} from '../base/shape.ts';
import type { OidcSettings, WebSettings } from '../server/web/settings.ts';

const file = textLike('an absolute path', /^\//);
const origin = textLike(
  'a URL without a path, such as https://ops.example.com:8443',
  /^https:\/\/[^/@?#\s]+\/?$/,
);

const oidcShape = object({
  issuer: textLike(
    'an https URL, or an http URL on loopback',
    /^(https:\/\/\S+|http:\/\/(localhost|127\.0\.0\.1)(:\d+)?(\/\S*)?)$/,
  ),
  clientId: text,
  clientSecretFile: optional(file),
  scopes: optional(listOf(text)),
  groupsClaim: optional(text),
  groups: mapOf(
    either(
      (value) => typeof value === 'string',
      oneOf('viewer', 'deployer', 'admin', 'read', 'change'),
      object({
        role: oneOf('viewer', 'deployer'),
        projects: listOf(textLike('the name of a project', /^[a-z0-9][a-z0-9_-]*$/)),
      }),
    ),
  ),
});

const shape = object({
  port: optional(integerFrom(1, 65_535)),
  url: optional(origin),
  listen: optional(textLike('ADDRESS:PORT or :PORT', /^(\[[0-9a-f:]+\]|[\d.]*):\d{1,5}$/i)),
  certificateFile: optional(file),
  keyFile: optional(file),
  oidc: optional(oidcShape),
});

const local: WebSettings = { port: 7380, network: null };

/** The setting `ui`. Adds what is wrong with it to `errors`. */
export function webSettingsOf(value: unknown, errors: string[]): WebSettings {
  if (value === undefined) return local;
  const parsed = parseStrict(shape, value, 'ui');
  if (parsed.kind !== 'parsed') {
    errors.push(...parsed.problems.map((one) => `${one.path} ${one.message}`));
    return local;
  }
  const { port = local.port, ...given } = parsed.value;
  if (Object.keys(given).length === 0) return { port, network: null };
  const { listen, certificateFile, keyFile, oidc } = given;
  const url = URL.parse(given.url ?? '');
  if (url === null || certificateFile === undefined || keyFile === undefined) {
    errors.push('to serve other machines, ui needs a valid url, certificateFile and keyFile');
    return local;
  }
  const [, host = '', listenPort = url.port || '443'] = /^\[?(.*?)\]?:(\d+)$/.exec(listen ?? '') ?? [];
  if (Number(listenPort) < 1 || Number(listenPort) > 65_535)
    errors.push('ui.listen needs a port from 1 to 65535');
  const address = { origin: url.origin, host, port: Number(listenPort) };
  return {
    port,
    network: { ...address, certificateFile, keyFile, oidc: oidc === undefined ? null : oidcOf(oidc) },
  };
}

function oidcOf(given: ValueOf<typeof oidcShape>): OidcSettings {
  const { clientSecretFile = null, scopes = ['email', 'profile'], groupsClaim = 'groups' } = given;
  return { ...given, clientSecretFile, groupsClaim, scopes: [...new Set(['openid', ...scopes])] };
}
