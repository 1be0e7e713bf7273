import type { Ip } from '../../base/cidr.ts';
import {
  decodeQuery,
  dnsClassIn,
  dnsCode,
  dnsType,
  encodeResponse,
  encodeFormatError,
} from './message.ts';
import type { DnsQuery, DnsRecord } from './message.ts';
import { lookUpName, lookUpReverse } from './name-table.ts';
import type { DnsClient, NameTable } from './name-table.ts';

/**
 * Decides how the server reacts to a query. Pure, so that everything can be tested without sockets.
 * In: the name table, the client, the bytes, and how often this query was asked, which rotates the order of
 * addresses (round robin).
 * Out: an answer; `forward`, if only an upstream server may know; or `drop`, if there must be no answer.
 */
export type Reaction =
  | { readonly kind: 'answer'; readonly bytes: Buffer }
  | { readonly kind: 'forward'; readonly client: DnsClient; readonly query: DnsQuery }
  | { readonly kind: 'drop' };

/** How many seconds a client may cache an answer: short, because containers come and go. */
const ttlSeconds = 5;

export function reactTo(
  bytes: Buffer,
  options: {
    readonly table: NameTable;
    readonly source: string;
    readonly transport: 'udp' | 'tcp';
    readonly turn: (question: string) => number;
  },
): Reaction {
  // Only answers our own containers: anyone else who reaches this socket could use it to attack others.
  const client = options.table.clients.get(options.source);
  if (client === undefined) return { kind: 'drop' };
  const query = decodeQuery(bytes);
  if ('kind' in query)
    return query.kind === 'drop' ? query : { kind: 'answer', bytes: encodeFormatError(query.id) };
  const say = (code: number, records: readonly DnsRecord[] = [], isAuthoritative = false): Reaction => ({
    kind: 'answer',
    bytes: encodeResponse({
      query,
      code,
      isAuthoritative,
      records,
      ttlSeconds,
      transport: options.transport,
    }),
  });
  if (query.opcode !== 0) return say(dnsCode.notImplemented);
  if (query.edns !== null && query.edns.version !== 0) return say(dnsCode.badVersion);
  if (query.class !== dnsClassIn) return say(dnsCode.refused);

  const found =
    query.type === dnsType.ptr ? lookUpReverse(client, query.name) : lookUpName(client, query.name);
  switch (found.kind) {
    case 'names':
      return say(
        dnsCode.ok,
        found.names.map((name) => ({ kind: 'name', name })),
        true,
      );
    case 'absent':
      return say(dnsCode.noSuchName, [], true);
    case 'addresses': {
      const turn = options.turn(`${options.source} ${query.type} ${query.name.toLowerCase()}`);
      const requested = (ips: readonly Ip[]): Ip[] => ips.filter((ip) => matchesType(query.type, ip));
      // If a name exists without a record of this type, the answer is NODATA, not NXDOMAIN: otherwise,
      // resolvers would give up on the other address family.
      return say(
        dnsCode.ok,
        [...requested(found.own), ...turned(requested(found.ips), turn)].map((ip) => ({
          kind: 'address',
          ip,
        })),
        true,
      );
    }
    case 'elsewhere':
      return client.mayAskOutside ? { kind: 'forward', client, query } : say(failureCode(query));
  }
}

/** The answer if no upstream server replied. */
export function failureOf(query: DnsQuery, transport: 'udp' | 'tcp'): Buffer {
  return encodeResponse({
    query,
    code: failureCode(query),
    isAuthoritative: false,
    records: [],
    ttlSeconds,
    transport,
  });
}

/**
 * A name without a dot usually belongs to a container that doesn't exist yet, and many servers refuse such names. After
 * "no such name", the client tries its search domains.
 */
function failureCode({ name }: DnsQuery): number {
  return name === '' || name.includes('.') ? dnsCode.serverFailure : dnsCode.noSuchName;
}

function matchesType(type: number, ip: Ip): boolean {
  return type === dnsType.any || type === (ip.family === 4 ? dnsType.a : dnsType.aaaa);
}

function turned<T>(list: readonly T[], turn: number): T[] {
  const start = list.length === 0 ? 0 : turn % list.length;
  return [...list.slice(start), ...list.slice(0, start)];
}
