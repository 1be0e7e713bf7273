import { AppError } from '../base/app-error.ts';
import { formatIp, parseIp } from '../base/cidr.ts';
import { integerFrom, listOf, object, optional, parseStrict, text } from '../base/shape.ts';
import { ingressDefaults, type IngressSettings } from '../model/ingress.ts';
import { subnetOf } from '../model/routes.ts';

const shape = object({
  address: optional(text),
  httpPort: optional(integerFrom(1, 65_535)),
  httpsPort: optional(integerFrom(1, 65_535)),
  trustedProxies: optional(listOf(text)),
  syslog: optional(text),
});

/** The setting `ingress`. Adds what is wrong with it to `errors`. */
export function ingressSettingsOf(value: unknown, errors: string[]): IngressSettings {
  const parsed = parseStrict(shape, value ?? {}, 'ingress');
  if (parsed.kind !== 'parsed') {
    errors.push(...parsed.problems.map((one) => `${one.path} ${one.message}`));
    return ingressDefaults;
  }
  const { httpPort = ingressDefaults.httpPort, httpsPort = ingressDefaults.httpsPort } = parsed.value;
  const { address: ipText = null, trustedProxies: subnets = [], syslog = null } = parsed.value;
  const address = ipText === null ? null : parseIp(ipText);
  if (ipText !== null && address === null) errors.push('ingress.address must be an IP address');
  if (httpPort === httpsPort) errors.push('ingress.httpPort and ingress.httpsPort must differ');
  const trustedProxies = subnets.flatMap((one) => subnetOf(one) ?? []);
  if (trustedProxies.length < subnets.length)
    errors.push('ingress.trustedProxies must be addresses or subnets, such as 192.0.2.0/24');
  const [, ip = '', port = '0'] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(syslog ?? '') ?? [];
  if (syslog !== null && (parseIp(ip) === null || Number(port) < 1 || Number(port) > 65_535))
    errors.push('ingress.syslog must be IP:PORT, such as 127.0.0.1:514');
  return {
    httpPort,
    httpsPort,
    syslog,
    address: address === null ? null : formatIp(address),
    trustedProxies,
  };
}

/** Variables take precedence over the file. Errors: DAEMON_BAD_CONFIG. */
export function withIngressVariables(
  settings: IngressSettings,
  env: Readonly<Record<string, string | undefined>>,
): IngressSettings {
  const given = {
    address: env['FLOTILLA_INGRESS_ADDRESS'] ?? settings.address ?? undefined,
    httpPort: Number(env['FLOTILLA_INGRESS_HTTP_PORT'] ?? settings.httpPort),
    httpsPort: Number(env['FLOTILLA_INGRESS_HTTPS_PORT'] ?? settings.httpsPort),
  };
  const errors: string[] = [];
  const { address, httpPort, httpsPort } = ingressSettingsOf(given, errors);
  if (errors.length === 0) return { ...settings, address, httpPort, httpsPort };
  throw new AppError({
    code: 'DAEMON_BAD_CONFIG',
    message: `the variables that begin with FLOTILLA_INGRESS_: ${errors.join('; ')}`,
    hint: 'docs/configuration.md lists them',
  });
}
