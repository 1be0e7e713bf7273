import { parseIp } from '../../base/cidr.ts';
import { parseStrict, type Shape, textLike } from '../../base/shape.ts';

/** Reads one key of the file. Adds what is wrong with it to `errors`, and then returns a value that is not used. */
export type Setting<T> = (value: unknown, key: string, errors: string[]) => T;

/** In: `read` gets undefined if the key is missing or null, and then returns the default. */
export function setting<Given, T>(
  shape: Shape<Given>,
  read: (given: Given | undefined, errors: string[]) => T,
): Setting<T> {
  return (value, key, errors) => {
    if (value === undefined || value === null) return read(undefined, errors);
    const parsed = parseStrict(shape, value, key);
    if (parsed.kind === 'parsed') return read(parsed.value, errors);
    for (const { path, message, redacted } of parsed.problems)
      errors.push(`${path} ${redacted ?? message}`);
    return read(undefined, errors);
  };
}

/** A setting that is used as it is written. */
export function plain<T>(shape: Shape<T>, fallback: NoInfer<T>): Setting<T> {
  return setting(shape, (given = fallback) => given);
}

export const filePath: Shape<string> = textLike('an absolute path', /^\//);

/** `host` is '' for `:PORT`; each setting says what that means. */
export type Address = { readonly host: string; readonly port: number };

export function addressOf(text: string, key: string, errors: string[]): Address {
  const [, host = '', port = '0'] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (Number(port) < 1 || Number(port) > 65_535 || (host !== '' && parseIp(host) === null))
    errors.push(`${key} must be ADDRESS:PORT, with an IP address and a port from 1 to 65535`);
  return { host: usualForm(host), port: Number(port) };
}

/** As `addressOf`, but any numbers pass, as in version 0.2. If they are no address, the listener stays closed. */
export function listenAddressOf(text: string, key: string, errors: string[]): Address {
  const [, host6, host4, port] = /^(?:\[([\da-f:]+)\]|([\d.]+))(:\d+)$/i.exec(text) ?? [];
  if (port === undefined) return addressOf(text, key, errors);
  return { ...addressOf(port, key, errors), host: usualForm(host6 ?? host4 ?? '') };
}

/** `127.1` becomes `127.0.0.1`, and `0::0` becomes `::`, so that addresses can be compared. */
function usualForm(host: string): string {
  const url = URL.parse(`http://${host.includes(':') ? `[${host}]` : host}`);
  return url?.hostname.replace(/^\[|\]$/g, '') ?? host;
}
