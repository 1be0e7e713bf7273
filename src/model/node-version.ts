import { type Feature, type FeatureRow, features } from './node-features.ts';
import type { NodeObject } from './objects.ts';

type Versioned = Pick<NodeObject, 'daemonVersion'>;
type Member = Pick<NodeObject, 'daemonVersion' | 'hostname' | 'role'>;

/** A key that a service uses, and the feature that a node needs for it. */
export type RecentKey = { readonly key: string; readonly feature: Feature };

/** Says which nodes keep a feature from working, and what to do about it. */
export type VersionGap = {
  readonly message: string;
  readonly hint: string;
  /** What happens until then, as a sentence. */
  readonly until: string;
};

/** Whether a node's version has the feature. A node that has not reported a version counts as new. */
export function supports(node: Versioned | null | undefined, feature: Feature): boolean {
  const version = node?.daemonVersion ?? '';
  return !/^\d+\.\d+\./.test(version) || compareVersions(version, features[feature].since) >= 0;
}

/** Compares the first numbers of two versions. A missing number is 0, and a suffix such as `-rc.1` is ignored. */
export function compareVersions(left: string, right: string, count: 2 | 3 = 3): number {
  const numberAt = (version: string, index: number): number =>
    Number.parseInt(version.split('.')[index] ?? '0', 10);
  const differences = Array.from({ length: count }, (_, at) => numberAt(left, at) - numberAt(right, at));
  return differences.find((one) => one !== 0) ?? 0;
}

/** The nodes of a cluster that need a feature and lack it. For the node that does the work, ask `supports`. */
export function nodesLacking<T extends Member>(nodes: readonly T[], feature: Feature): T[] {
  const { needs }: FeatureRow = features[feature];
  const isNeeded = ({ role }: T): boolean =>
    needs === 'all' || (needs === 'managers' && role === 'manager');
  return nodes.filter((one) => isNeeded(one) && !supports(one, feature));
}

/** Describes `nodesLacking` for an error or a warning; null if no node lacks the feature. */
export function clusterGap(
  nodes: readonly Member[],
  feature: Feature,
  subject: string = features[feature].name,
): VersionGap | null {
  const lacking = nodesLacking(nodes, feature);
  if (lacking.length === 0) return null;
  const { since, needs, until } = features[feature];
  const versions = lacking.map((one) => `${one.hostname} has ${one.daemonVersion}`).join(', ');
  return {
    message: `${subject} needs version ${since} on all ${needs === 'all' ? 'nodes' : 'managers'}, but ${versions}`,
    hint: `upgrade ${lacking.map((one) => one.hostname).join(', ')}: see docs/upgrading.md`,
    until,
  };
}

/** Describes that the node which would do the work lacks a feature; null if it has the feature. */
export function nodeGap(node: Member, feature: Feature): VersionGap | null {
  if (supports(node, feature)) return null;
  const { name, since, until } = features[feature];
  return {
    message: `${name} needs version ${since}, but ${node.hostname} has ${node.daemonVersion}`,
    hint: `upgrade ${node.hostname}: see docs/upgrading.md`,
    until,
  };
}

/** The gap as one line, for a call that goes on. */
export function warningOf({ message, until, hint }: VersionGap): string {
  return `${message}. ${until} To change that, ${hint}`;
}
