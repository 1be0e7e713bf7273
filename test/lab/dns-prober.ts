import { Resolver } from 'node:dns/promises';
import type { DnsAnswer } from './fault-timeline.ts';

// Resolves a name every second, and prints a `DnsAnswer` as JSON for each answer, until its input ends.
// In: the name server, the name, and NAME=ADDRESS of each node.
const [server = '', name = '', ...pairs] = process.argv.slice(2);
const nodeOf = new Map(pairs.map((one) => one.split('=').reverse() as [string, string]));
const resolver = new Resolver();
resolver.setServers([server]);

async function resolve(): Promise<DnsAnswer> {
  const atMs = Date.now();
  const records = await resolver.resolve4(name, { ttl: true }).catch(() => []);
  const nodes = records.flatMap(({ address }) => nodeOf.get(address) ?? []);
  return { atMs, nodes, ttlMs: 1000 * Math.max(0, ...records.map(({ ttl }) => ttl)) };
}

setInterval(() => void resolve().then((one) => console.log(JSON.stringify(one))), 1_000);
process.stdin.on('end', () => process.exit()).resume();
