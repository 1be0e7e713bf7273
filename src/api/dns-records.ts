import {
  flag,
  integer,
  listOf,
  named,
  nullable,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';
import { recordProviders } from '../model/dns-records/kept-name.ts';
import { message, operation } from './operation.ts';

export type DnsName = ValueOf<typeof dnsName>;
const dnsName = named(
  'DnsName',
  'A name whose A and AAAA records the leader keeps on the nodes that serve. `isListed`: the name has this address. ' +
    '`otherAddresses` belong to no node, and are never changed. `failure`: why the provider has failed.',
  object({
    name: text,
    provider: text,
    addresses: listOf(object({ ip: text, node: nullable(text), isListed: flag, isServing: flag })),
    otherAddresses: listOf(text),
    failure: nullable(text),
  }),
);

export const listDnsNames = operation({
  method: 'GET',
  path: '/v1/dns-names',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'List the names whose DNS records are kept',
  response: message(listOf(dnsName)),
});

export type DnsNameRequest = ValueOf<typeof dnsNameRequest>;
const dnsNameRequest = object({
  provider: optional(oneOf(...recordProviders)),
  credentials: optional(text),
  addresses: optional(listOf(object({ node: text, ip: text }))),
  without: optional(listOf(text)),
  dryRun: optional(flag),
});

export type DnsPlan = ValueOf<typeof dnsPlan>;
const dnsPlan = named(
  'DnsPlan',
  'What happens to each address of a name. `omit`: it gets a record once it serves. `ignore`: it belongs to no node. ' +
    '`ttlSeconds` is what its record had before.',
  object({
    name: text,
    steps: listOf(
      object({
        action: oneOf('add', 'keep', 'remove', 'omit', 'ignore'),
        ip: text,
        node: nullable(text),
        isServing: flag,
        ttlSeconds: integer,
      }),
    ),
    warnings: listOf(text),
  }),
);

export const keepDnsName = operation({
  method: 'POST',
  path: '/v1/dns-names/{name}',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Keep the A and AAAA records of a name on the nodes that serve, or change its settings. `credentials` has lines ' +
    'of NAME=value. `addresses` replace those of their nodes, and the nodes in `without` lose theirs. Settings that ' +
    'the body lacks are kept. With `dryRun`, nothing changes',
  parameters: { name: text },
  body: message(dnsNameRequest),
  response: message(dnsPlan),
});

export const forgetDnsName = operation({
  method: 'DELETE',
  path: '/v1/dns-names/{name}',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Stop keeping the records of a name. They stay as they are: `listed` has their addresses',
  parameters: { name: text },
  response: message(object({ listed: listOf(text) })),
});
