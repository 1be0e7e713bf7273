import { isAppError } from '../../base/app-error.ts';
import { formatDuration, parseDuration } from '../../base/duration.ts';
import type { Parsed } from '../../base/parsed.ts';
import { canonicalBytes, parseUlimit } from '../../base/units.ts';
import { pairs } from '../../deploy/build/build-values.ts';
import type { FileReference, Port, Service } from '../../model/project.ts';
import { parseExtraHosts } from '../../spec/short/extra-hosts.ts';
import { parsePortShort } from '../../spec/short/port.ts';
import { splitShellWords } from '../../spec/short/shell-words.ts';
import { usage } from '../compose/options.ts';

// The values of flags, as compose files have them. Errors: CLI_USAGE.

export function read<T>(flag: string, given: string, parse: (text: string) => Parsed<T>): T {
  const found = parse(given);
  if (found.ok) return found.value;
  throw usage(`--${flag} ${given}: ${found.message}`);
}

export function numberOf(flag: string, given: string): number {
  const number = Number(given);
  if (given.trim() !== '' && Number.isFinite(number) && number >= 0) return number;
  throw usage(`--${flag} takes a number, not "${given}"`);
}

export function wholeOf(flag: string, given: string): number {
  const number = numberOf(flag, given);
  if (Number.isSafeInteger(number)) return number;
  throw usage(`--${flag} takes a whole number, not "${given}"`);
}

export function durationOf(flag: string, given: string): string {
  return formatDuration(read(flag, given, parseDuration));
}

export function bytesOf(flag: string, given: string): string {
  return read(flag, given, canonicalBytes);
}

export function wordsOf(flag: string, given: string): readonly string[] {
  return read(flag, given, (text) => splitShellWords(text));
}

/** `8080:80/tcp`, or `published=8080,target=80,mode=host`. Source: docker/cli, opts/port.go. */
export function portsOf(given: string): readonly Port[] {
  if (!given.includes('=')) return read('publish', given, parsePortShort);
  const fields = pairs(given, 'publish');
  const target = wholeOf('publish target', fields.get('target') ?? '');
  const published = fields.get('published');
  return [
    {
      mode: fields.get('mode') ?? 'ingress',
      target,
      ...(published === undefined ? {} : { published }),
      protocol: fields.get('protocol') ?? 'tcp',
    },
  ];
}

/** The ports that a value of `--publish-rm` means. A bare number prefers TCP, and a text that is no port means none. */
export function portsNamedBy(given: string, ports: readonly Port[]): Port[] {
  const textOf = ({ target, protocol = 'tcp' }: Port): string => `${target}/${protocol}`;
  try {
    const texts = portsOf(given).map(textOf);
    const named = ports.filter((one) => texts.includes(textOf(one)));
    return named.length > 0 ? named : ports.filter((one) => `${one.target}` === given);
  } catch (error) {
    if (isAppError(error, 'CLI_USAGE')) return [];
    throw error;
  }
}

/** `key`, or `source=key,target=/etc/key,uid=0,gid=0,mode=0400`. */
export function fileOf(flag: 'secret' | 'config', given: string): FileReference {
  if (!given.includes('=')) return { source: given, ...targetOf(flag, given) };
  const fields = pairs(given, flag);
  const source = fields.get('source') ?? fields.get('src') ?? '';
  if (source === '') throw usage(`--${flag} ${given}: the source is missing`);
  const target = fields.get('target');
  const [uid, gid, mode] = [fields.get('uid'), fields.get('gid'), fields.get('mode')];
  return {
    source,
    ...(target === undefined ? targetOf(flag, source) : { target }),
    ...(uid === undefined ? {} : { uid }),
    ...(gid === undefined ? {} : { gid }),
    ...(mode === undefined ? {} : { mode: mode.padStart(4, '0') }),
  };
}

/** NOTE: without a target, a secret is in /run/secrets, and a config in the root directory. */
function targetOf(flag: 'secret' | 'config', source: string): Pick<FileReference, 'target'> {
  return flag === 'secret' ? { target: `/run/secrets/${source}` } : {};
}

export function hostsOf(flag: string, given: readonly string[]): readonly string[] {
  const parsed = parseExtraHosts(given);
  if (parsed.ok) return parsed.value;
  throw usage(`--${flag}: ${parsed.message}`);
}

/** Adds limits. One that is there already keeps its spelling, so that no container is replaced for it. */
export function withUlimits(
  present: Service['ulimits'],
  given: readonly string[],
): NonNullable<Service['ulimits']> {
  const limits = given
    .map((one) => read('ulimit', one, parseUlimit))
    .filter(({ name, soft, hard }) => present?.[name] !== soft || soft !== hard);
  return {
    ...present,
    ...Object.fromEntries(limits.map(({ name, soft, hard }) => [name, { soft, hard }])),
  };
}
