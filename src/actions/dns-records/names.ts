import type { DnsName, DnsNameRequest, DnsPlan } from '../../api/dns-records.ts';
import { AppError } from '../../base/app-error.ts';
import { parseIp } from '../../base/cidr.ts';
import { decideRecords } from '../../model/dns-records/decide-records.ts';
import {
  isForgotten,
  type KeptName,
  keptNames,
  nodeOfAddress,
  recordTtlSeconds,
} from '../../model/dns-records/kept-name.ts';
import { readDnsCredentials } from '../../model/ingress/dns-providers.ts';
import { readRoute } from '../../model/ingress/routes.ts';
import { clusterGap, warningOf } from '../../model/node-version.ts';
import type { ManagerContext } from '../context.ts';
import { chooseAddresses } from './choose-addresses.ts';
import { openZone } from './open-zone.ts';
import { leavingAddresses, probe } from './probe.ts';
import { editAndRead, wildcardOf } from './zone.ts';

type Wanted = { readonly name: string; readonly body: DnsNameRequest };

const namesMax = 20;

export function list({ queries }: ManagerContext): DnsName[] {
  const nodes = queries.all('node');
  return queries.records(keptNames).map(({ key: name, value }) => {
    const { provider, addresses, listed, failing, failure } = value;
    const shown = addresses.filter((one) => !isForgotten(nodes, one, listed));
    const own = shown.map((one) => ({
      ip: one.ip,
      node: nodeOfAddress(nodes, one)?.hostname ?? one.node?.hostname ?? null,
      isListed: listed.includes(one.ip),
      isServing: !failing.includes(one.ip),
    }));
    const others = listed.filter((ip) => addresses.every((one) => one.ip !== ip));
    return { name, provider, addresses: own, otherAddresses: others, failure: failure?.message ?? null };
  });
}

/**
 * Begins to keep a name, or changes its settings. The records follow what serves at this moment.
 * Errors: DAEMON_BAD_REQUEST, TRUST_BAD_DNS_CREDENTIALS, INGRESS_DNS_FAILED, BASE_LIMIT.
 */
export async function keep(
  context: ManagerContext,
  { name: given, body }: Wanted,
  signal: AbortSignal,
): Promise<DnsPlan> {
  const { queries, records, clock } = context;
  const name = checkedName(given);
  const former = queries.record(keptNames, name)?.value;
  if (former === undefined && queries.records(keptNames).length >= namesMax)
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `there can be ${namesMax} kept names`,
      hint: 'make further hosts aliases (CNAME) of one kept name',
    });
  const account = accountOf(body, former);
  const zone = openZone(context, name, account);
  const before = await zone.read(signal);
  const isWildcard = await zone.isCoveredByWildcard(signal);
  const listed = before.map((one) => one.ip);
  const addresses = chooseAddresses(queries, { name, listed, former: former?.addresses, ...body });
  const serving = (await probe(context, addresses)).difference(leavingAddresses(context, addresses));
  const { added, removed } = decideRecords(
    listed,
    addresses.map(({ ip }) => ({
      ip,
      isServing: serving.has(ip),
      lastedMs: Infinity,
      addedAgoMs: Infinity,
    })),
  );
  const stepOf = (ip: string): DnsPlan['steps'][number] => {
    const address = addresses.find((one) => one.ip === ip);
    const ttlSeconds = before.find((one) => one.ip === ip)?.ttlSeconds ?? recordTtlSeconds;
    const about = { ip, node: address?.node?.hostname ?? null, isServing: serving.has(ip), ttlSeconds };
    if (address === undefined) return { ...about, action: isWildcard ? 'remove' : 'ignore' };
    if (added.includes(ip)) return { ...about, action: 'add' };
    if (removed.includes(ip)) return { ...about, action: 'remove' };
    return { ...about, action: listed.includes(ip) ? 'keep' : 'omit' };
  };
  const steps = [...new Set([...addresses.map((one) => one.ip), ...listed])].map(stepOf);
  const warnings = warningsOf(context, { addresses, serving });
  if (isWildcard)
    warnings.push(
      `${name} has no records of its own, and gets its answers from ${wildcardOf(name)}. With its first record, it ` +
        `loses all of those, also MX and TXT records: first give ${name} its own copy of those that it needs`,
    );
  const plan = { name, steps, warnings };
  if (body.dryRun === true) return plan;
  // The records that stay are written, too. That sets their TTL, and shows that the credentials can change them.
  const put = steps.filter((one) => one.action === 'add' || one.action === 'keep').map((one) => one.ip);
  await records.prepare();
  const after = put.length === 0 ? before : await editAndRead(zone, { put, remove: removed }, signal);
  const failing = addresses.map((one) => one.ip).filter((ip) => !serving.has(ip));
  const state = { listed: after.map((one) => one.ip).sort(), failing, changedMs: clock.nowMs() };
  await records.edit((table) => table.put(keptNames, name, { ...account, addresses, ...state }));
  return plan;
}

/** Its records stay as they are. Errors: INGRESS_DNS_NOT_KEPT. */
export function forget(
  { records }: ManagerContext,
  given: string,
): Promise<{ readonly listed: readonly string[] }> {
  const name = checkedName(given);
  return records.edit((table) => {
    const kept = table.get(keptNames, name);
    if (kept === null)
      throw new AppError({
        code: 'INGRESS_DNS_NOT_KEPT',
        message: `the records of ${name} are not kept`,
        hint: 'flotilla domain dns ls',
      });
    table.remove(keptNames, name);
    return { listed: kept.listed };
  });
}

function checkedName(given: string): string {
  const host = readRoute({ host: given.replace(/\.$/, ''), port: 80 }).route?.host ?? '';
  if (host.includes('.') && !host.startsWith('*') && parseIp(host) === null) return host;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: `${JSON.stringify(given.slice(0, 80))} is not a name whose records can be kept`,
    hint: 'write one name such as shop.example.com; make a wildcard an alias (CNAME) of that name',
  });
}

function accountOf(
  body: DnsNameRequest,
  former: KeptName | undefined,
): Pick<KeptName, 'provider' | 'credentials'> {
  const provider = body.provider ?? former?.provider;
  if (provider !== undefined && body.credentials !== undefined) {
    const read = readDnsCredentials(provider, body.credentials);
    if ('variables' in read) return { provider, credentials: read.variables };
    throw new AppError({
      code: 'TRUST_BAD_DNS_CREDENTIALS',
      message: `the file with the credentials ${read.message}`,
      hint: read.hint,
    });
  }
  if (former !== undefined && provider === former.provider)
    return { provider, credentials: former.credentials };
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message: 'the DNS provider or its credentials are missing',
    hint: 'add --provider cloudflare or --provider rfc2136, and --credentials FILE',
  });
}

function warningsOf(
  { queries }: ManagerContext,
  { addresses, serving }: Pick<KeptName, 'addresses'> & { readonly serving: ReadonlySet<string> },
): string[] {
  const nodes = queries.all('node');
  const taking = new Set(addresses.map((one) => nodeOfAddress(nodes, one)));
  const without = nodes.filter((one) => !taking.has(one)).map((one) => one.hostname);
  const gap = clusterGap(nodes, 'dnsRecords');
  const warnings: string[] = [];
  if (serving.size === 0)
    warnings.push(
      'no node serves now, so no record is added or removed; a node serves once an application has a route',
    );
  if (without.length > 0)
    warnings.push(
      `these nodes get no record: ${without.join(', ')} (to add one: --address ${without[0]}=IP)`,
    );
  if (gap !== null) warnings.push(warningOf(gap));
  return warnings;
}
