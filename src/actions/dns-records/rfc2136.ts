import { lookup, Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import { isRecord } from '../../base/record.ts';
import { type KeptName, recordTtlSeconds, recordTypeOf } from '../../model/dns-records/kept-name.ts';
import { findProgram } from '../../os/machine.ts';
import { run } from '../../os/spawn.ts';
import {
  type AddressRecord,
  aliasError,
  plainIp,
  type RecordEdit,
  wildcardOf,
  type Zone,
  zoneError,
} from './zone.ts';

type Wanted = Pick<KeptName, 'credentials'> & { readonly name: string };
type Server = { readonly ip: string; readonly port: string };

const queryMsMax = 2_000;
const updateSecondsMax = 10;
const inventedLabel = 'flotilla-no-such-name';

/** Asks the zone's primary server for the records, and changes them with BIND's nsupdate. */
export function rfc2136Zone(wanted: Wanted): Zone {
  return {
    read: async () => {
      // A leader without the program says so before a node is lost.
      findNsupdate();
      return readRecords(await serverOf(wanted), wanted.name);
    },
    isCoveredByWildcard: async () => isCoveredByWildcard(await serverOf(wanted), wanted.name),
    edit: async (edit, signal) => {
      // NOTE: other users can see the arguments of a process, so the key is in its input.
      const input = scriptOf(wanted, await serverOf(wanted), edit);
      const { code, stdout, stderr } = await run([findNsupdate(), '-t', `${updateSecondsMax}`], {
        input,
        signal,
      });
      if (code !== 0)
        throw zoneError(
          `nsupdate has failed: ${stdout}${stderr}`,
          `check the key in the credentials, and that the server lets it change A and AAAA records of ${wanted.name}`,
        );
    },
  };
}

function findNsupdate(): string {
  const program = findProgram(['nsupdate']);
  if (program !== null) return program;
  throw zoneError(
    'the leader lacks nsupdate',
    'on every manager: sudo apt-get install -y bind9-dnsutils',
  );
}

/** The variable is HOST, HOST:PORT, an IPv6 address, or [IPv6]:PORT. */
async function serverOf({ credentials }: Wanted): Promise<Server> {
  const given = credentials['RFC2136_NAMESERVER'] ?? '';
  const parts = isIP(given) === 6 ? null : /^\[?(.+?)\]?(?::(\d+))?$/.exec(given);
  return { ip: (await lookup(parts?.[1] ?? given)).address, port: parts?.[2] ?? '53' };
}

function resolverOf({ ip, port }: Server): Resolver {
  const resolver = new Resolver({ timeout: queryMsMax, tries: 2 });
  resolver.setServers([`${isIP(ip) === 6 ? `[${ip}]` : ip}:${port}`]);
  return resolver;
}

/**
 * Compares a name with an invented name beside it, and with one below it. A wildcard gives all three the same answer,
 * but it never answers for names below one that exists. Source: RFC 4592, section 2.2.1.
 */
async function isCoveredByWildcard(server: Server, name: string): Promise<boolean> {
  const resolver = resolverOf(server);
  const answerTo = (asked: string): Promise<string> =>
    resolver.resolve4(asked).then(
      (addresses) => addresses.sort().join(),
      (error: unknown) => (isRecord(error) ? String(error['code']) : ''),
    );
  const names = [name, wildcardOf(name).replace('*', inventedLabel), `${inventedLabel}.${name}`];
  const answers = new Set(await Promise.all(names.map(answerTo)));
  return answers.size === 1 && !answers.has('ENOTFOUND');
}

async function readRecords(server: Server, name: string): Promise<AddressRecord[]> {
  const resolver = resolverOf(server);
  const noneIfAbsent = (error: unknown): never[] => {
    const code = isRecord(error) ? String(error['code']) : '';
    if (code === 'ENODATA' || code === 'ENOTFOUND') return [];
    throw zoneError(
      `${server.ip} does not answer for ${name} (${code})`,
      'check that RFC2136_NAMESERVER is the primary server of its zone, and that every manager can reach it',
    );
  };
  const [target] = await resolver.resolveCname(name).catch(noneIfAbsent);
  if (target !== undefined) throw aliasError(name, target);
  const found = await Promise.all([
    resolver.resolve4(name, { ttl: true }).catch(noneIfAbsent),
    resolver.resolve6(name, { ttl: true }).catch(noneIfAbsent),
  ]);
  return found.flat().map(({ address, ttl }) => ({ ip: plainIp(address), ttlSeconds: ttl }));
}

/** The server applies all of one update at once (RFC 2136, section 3.7). */
function scriptOf({ name, credentials }: Wanted, server: Server, { put, remove }: RecordEdit): string {
  const word = (key: string): string => {
    const value = credentials[`RFC2136_TSIG_${key}`] ?? '';
    if (/^[\w.+/=-]+$/.test(value)) return value;
    throw zoneError(`RFC2136_TSIG_${key} has a character that no key has`, 'correct the credentials');
  };
  return [
    `server ${server.ip} ${server.port}`,
    `key ${word('ALGORITHM').replace(/\.$/, '')}:${word('KEY')} ${word('SECRET')}`,
    // A record that exists only gets its new TTL if it is deleted first.
    ...[...remove, ...put].map((ip) => `update delete ${name}. ${recordTypeOf(ip)} ${ip}`),
    ...put.map((ip) => `update add ${name}. ${recordTtlSeconds} ${recordTypeOf(ip)} ${ip}`),
    'send',
    '',
  ].join('\n');
}
