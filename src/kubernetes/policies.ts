import type { JsonRecord } from '../base/record.ts';
import { add, type Conversion, selectorOf, type Workload } from './conversion.ts';
import { metadataOf } from './data.ts';
import { servedRoutesOf } from './ingress.ts';
import { publishedPortsOf } from './services.ts';

/** A service in the network namespace of another one gets that one's networks. */
function networksOf({ project }: Conversion, { service }: Workload): string[] {
  const [, other] = /^service:(.*)/.exec(service.network_mode ?? '') ?? [];
  const { networks = {}, network_mode: mode } = project.services[other ?? ''] ?? service;
  return mode === 'bridge' || mode === 'default' ? ['default'] : Object.keys(networks);
}

function labelOf({ names }: Conversion, network: string): Record<string, string> {
  return { [`network.flotilla.io/${names.of('network', network)}`]: 'member' };
}

export function networkLabelsOf(conversion: Conversion, workload: Workload): Record<string, string> {
  return Object.assign({}, ...networksOf(conversion, workload).map((one) => labelOf(conversion, one)));
}

/** Pods accept connections from their networks, and from anywhere on the ports that they publish or have routes to. */
export function addPolicies(
  conversion: Conversion,
  workload: Workload,
  { needsApiServer }: { readonly needsApiServer: boolean },
): void {
  const { service, key, list } = workload;
  if (service.network_mode === 'host') return;
  const networks = networksOf(conversion, workload);
  for (const network of networks) addNetwork(conversion, network);
  const ports = [
    ...publishedPortsOf(workload).map(({ target, protocol }) => ({ port: target, protocol })),
    ...servedRoutesOf(workload).map(({ route }) => ({ port: route.port, protocol: 'TCP' })),
  ];
  const isClosed =
    service.network_mode === 'none' ||
    (networks.length > 0 &&
      networks.every((one) => conversion.project.networks?.[one]?.internal === true));
  if (ports.length === 0 && !isClosed && networks.length > 0) return;
  if (isClosed && needsApiServer)
    list(
      ['depends_on'],
      'to ask the API server, the pod may connect to ports 443 and 6443 of any address',
    );
  const spec = {
    podSelector: { matchLabels: selectorOf(conversion, workload) },
    policyTypes: isClosed ? ['Ingress', 'Egress'] : ['Ingress'],
    ingress: ports.length === 0 ? undefined : [{ ports }],
    egress: isClosed ? egressOf(conversion, networks, needsApiServer) : undefined,
  };
  add(conversion, { kind: 'NetworkPolicy', name: conversion.names.of('NetworkPolicy', key) }, { spec });
}

function egressOf(
  conversion: Conversion,
  networks: readonly string[],
  needsApiServer: boolean,
): JsonRecord[] {
  const to = networks.map((one) => ({ podSelector: { matchLabels: labelOf(conversion, one) } }));
  const dns = { ports: ['UDP', 'TCP'].map((protocol) => ({ port: 53, protocol })) };
  const apiServer = { ports: [443, 6443].map((port) => ({ port, protocol: 'TCP' })) };
  return [...(to.length === 0 ? [] : [{ to }, dns]), ...(needsApiServer ? [apiServer] : [])];
}

function addNetwork(conversion: Conversion, key: string): void {
  const { labels, external } = conversion.project.networks?.[key] ?? {};
  if (external === true)
    conversion.gaps.push({
      path: ['networks', key, 'external'],
      reason: 'only the pods of this project are in it: admit others with a NetworkPolicy',
    });
  const podSelector = { matchLabels: labelOf(conversion, key) };
  const name = conversion.names.of('NetworkPolicy', key, 'network');
  add(
    conversion,
    { kind: 'NetworkPolicy', name, ...metadataOf(conversion, ['networks', key], labels) },
    { spec: { podSelector, policyTypes: ['Ingress'], ingress: [{ from: [{ podSelector }] }] } },
  );
}
